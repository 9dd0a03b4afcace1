"""A queue in asyncio. The removal of a job and its result are one transaction."""

import asyncio

import martlet

db = martlet.AsyncClient()


async def produce():
    for number in range(1, 26):
        await db.insert("queue/", {"number": number})


async def take(tx):
    async for job in tx.scan("queue/", limit=1):
        tx.delete(job.key)
        tx.put(b"square/" + job.key.removeprefix(b"queue/"), str(job.json()["number"] ** 2))
        return None
    return tx.version  # at which the queue is empty


async def work():
    while True:
        try:
            if empty_at := await db.transact(take):
                async with await db.watch("queue/", since=empty_at, keys_only=True) as changes:
                    await anext(changes)
        except martlet.Conflict:
            pass  # Other workers were faster until the timeout.


async def produce_and_wait():
    await asyncio.gather(*(produce() for _ in range(4)))
    async with await db.watch("queue/", keys_only=True) as changes:
        while await db.count("queue/"):
            await anext(changes)


async def main():
    tasks = [
        asyncio.create_task(each) for each in [produce_and_wait(), *(work() for _ in range(4))]
    ]
    done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    for task in done:
        task.result()  # A worker ends only with an exception.
    squares = [int(entry.text) async for entry in db.scan("square/")]
    print(len(squares), sum(squares))


asyncio.run(main())  # which cancels the workers at its end

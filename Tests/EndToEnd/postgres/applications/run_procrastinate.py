"""Workers run jobs with locks, priorities and retries."""

import sys

import procrastinate

app = procrastinate.App(connector=procrastinate.PsycopgConnector())
results = []


@app.task(name="divide", retry=1)
def divide(n):
    results.append(60 // n)


with app.open():
    if sys.argv[1] == "first":
        app.schema_manager.apply_schema()
    for n in [*range(7), 3]:
        try:
            divide.configure(lock=str(n % 2), queueing_lock=str(n), priority=n % 3).defer(n=n)
        except procrastinate.exceptions.AlreadyEnqueued:
            print("already waiting:", n)
    divide.batch_defer({"n": 10}, {"n": 20})
    app.job_manager.cancel_job_by_id(divide.defer(n=30), delete_job=True)
# A worker stops when all remaining jobs wait for a lock, so a single one finishes them.
for concurrency in (3, 1):
    app.run_worker(wait=False, concurrency=concurrency)
with app.open():
    print(sorted(results))
    print([(job.id, job.status, job.attempts) for job in app.job_manager.list_jobs()])

"""DBOS migrates, and runs workflows with steps, events, messages and a queue."""

import os
import sys

import psycopg


def refuse_network(event, arguments):
    """Only libpq connects to anything, and it does not use Python's sockets."""
    if event in ("socket.connect", "socket.sendto", "socket.getaddrinfo", "socket.gethostbyname"):
        print("unexpected", event, arguments, file=sys.stderr, flush=True)
        os._exit(1)


def main(turn):
    from dbos import DBOS, SetWorkflowID

    with psycopg.connect() as connection:
        (schema,) = connection.execute("SELECT current_schema").fetchone()
    DBOS(
        config={
            "name": "shop",
            "application_version": "1",
            "system_database_url": f"postgresql://postgres@/postgres?host={os.environ['PGHOST']}",
            "dbos_system_schema": schema,
            "enable_otlp": False,
        }
    )

    @DBOS.step()
    def charge(amount):
        print("charged", amount)
        return amount * 2

    @DBOS.workflow()
    def order(amount):
        DBOS.set_event("price", charge(amount))
        return amount, DBOS.recv("address", timeout_seconds=600)

    DBOS.launch()
    queue = DBOS.register_queue("orders", global_concurrency=1)
    # The second turn finds the result of the first order, and does not charge it again.
    for name, start in [("once", DBOS.start_workflow), (turn, queue.enqueue)]:
        with SetWorkflowID(name):
            handle = start(order, len(name))
        print(DBOS.get_event(name, "price", timeout_seconds=600))
        DBOS.send(name, turn, "address")
        print(handle.get_result())
        print([step["function_name"] for step in DBOS.list_workflow_steps(name)])
    print(sorted((each.workflow_id, each.status) for each in DBOS.list_workflows()))
    DBOS.destroy()


# Such variables would connect DBOS to its cloud, or turn on its telemetry.
for variable in [name for name in os.environ if name.startswith(("DBOS", "OTEL_"))]:
    del os.environ[variable]
sys.addaudithook(refuse_network)
main(sys.argv[1])

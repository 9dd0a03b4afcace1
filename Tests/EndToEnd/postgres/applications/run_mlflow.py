"""Tracks and searches runs, and registers a model."""

import sys

from mlflow import MlflowClient

client, name = MlflowClient("postgresql+martlet://"), sys.argv[1]
experiment = client.create_experiment(name)
client.create_registered_model(name)
for number in range(3):
    run = client.create_run(experiment, run_name=f"run {number}", tags={"by": name}).info.run_id
    client.log_param(run, "depth", number)
    for step in range(3):
        client.log_metric(run, "loss", (number + 1) / (step + 1), step=step)
    client.set_terminated(run)
    version = client.create_model_version(name, "model", run).version
    client.set_registered_model_alias(name, "best", version)
client.delete_run(run)
for run in client.search_runs([experiment], "metrics.loss > 0.1", order_by=["params.depth DESC"]):
    print(run.info.run_name, run.info.status, run.data.params, run.data.metrics)
print(sorted((each.experiment_id, each.name) for each in client.search_experiments()))
print(client.get_model_version_by_alias(name, "best").version)

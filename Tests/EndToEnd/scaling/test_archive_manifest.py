"""The manifests of the archive and its restore against the schema of Kubernetes and the program."""

import kubernetes_validate
import yaml
from harness import ROOT

MANIFEST = yaml.safe_load((ROOT / "docker/kubernetes/archive.yaml").read_text())
JOB = yaml.safe_load((ROOT / "docker/kubernetes/restore.yaml").read_text())


def test_it_keeps_to_the_schema():
    for manifest in MANIFEST, JOB:
        assert kubernetes_validate.validate(manifest, "1.28", strict=True) == "1.28"


def test_the_job_has_the_access_of_the_writer_and_room_to_sort(programs):
    writer, job = (each["spec"]["template"]["spec"] for each in (MANIFEST, JOB))
    (writing,), (restoring,) = writer["containers"], job["containers"]
    # The writer has the role backup, and the job needs an admin.
    assert restoring["env"][:-1] == writing["env"][:-1]
    assert restoring["env"][-1]["name"] == writing["env"][-1]["name"] == "MARTLET_TOKEN_FILE"
    assert all(volume in job["volumes"] for volume in writer["volumes"])
    assert all(mount in restoring["volumeMounts"] for mount in writing["volumeMounts"])
    assert JOB["spec"]["template"]["metadata"]["labels"]["martlet-client"] == "true"
    options = dict(word.partition("=")[::2] for word in restoring["args"])
    assert options["--archive"] == writing["command"][-1]
    mounts = {mount["mountPath"]: mount["name"] for mount in restoring["volumeMounts"]}
    assert {"name": mounts[options["--temp-dir"]], "emptyDir": {}} in job["volumes"]
    assert set(options) <= set(programs.run(*restoring["command"], "--help").text.split())


def test_the_command_knows_its_variables(programs):
    (container,) = MANIFEST["spec"]["template"]["spec"]["containers"]
    text = programs.run(*container["command"][:-1], "--help").text
    assert all(variable["name"] in text for variable in container["env"])

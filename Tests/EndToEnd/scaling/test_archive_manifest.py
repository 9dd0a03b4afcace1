"""The Deployment of the archive against the schema of Kubernetes, and against the program."""

import kubernetes_validate
import yaml
from harness import ROOT

MANIFEST = yaml.safe_load((ROOT / "docker/kubernetes/archive.yaml").read_text())


def test_it_keeps_to_the_schema():
    assert kubernetes_validate.validate(MANIFEST, "1.28", strict=True) == "1.28"


def test_the_command_knows_its_variables(programs):
    (container,) = MANIFEST["spec"]["template"]["spec"]["containers"]
    text = programs.run(*container["command"][:-1], "--help").text
    assert all(variable["name"] in text for variable in container["env"])

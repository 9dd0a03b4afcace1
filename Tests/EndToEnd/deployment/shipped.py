"""Reads the command lines and settings of the files in docker/."""

import json
import re

import yaml
from harness import ROOT

DOCKER = ROOT / "docker"


def image(instruction):
    """The words of an instruction of the Dockerfile."""
    text = (DOCKER / "Dockerfile").read_text().replace("\\\n", " ")
    (words,) = re.findall(rf"(?m)^{instruction} [^[]*(\[.*)", text)
    return json.loads(words)


def services(file):
    return yaml.safe_load((DOCKER / file).read_text())["services"]


def command_of(service):
    """The words that Compose runs for a service of the image."""
    words = service.get("entrypoint", image("ENTRYPOINT")) + service["command"]
    return [word.replace("$$", "$") for word in words]


def unit(name):
    """The settings of a systemd unit. Repeated ones are joined with spaces."""
    settings = {}
    for key, value in re.findall(r"(?m)^(\w+)=(.*)", (DOCKER / "systemd" / name).read_text()):
        settings[key] = f"{settings.get(key, '')} {value}".strip()
    return settings


def pod(file, **fields):
    """The container of a manifest, and its variables. `fields` are those that Kubernetes sets."""
    documents = yaml.safe_load_all((DOCKER / "kubernetes" / file).read_text())
    (template,) = (each["spec"]["template"] for each in documents if "template" in each["spec"])
    (container,) = template["spec"]["containers"]
    variables = {}
    for each in container["env"]:
        # No optional ConfigMap exists.
        if each.get("valueFrom", {}).get("configMapKeyRef", {}).get("optional"):
            continue
        text = each["value"] if "value" in each else fields[each["name"]]
        variables[each["name"]] = re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], text)
    return container, variables

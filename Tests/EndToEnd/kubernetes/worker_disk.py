"""The disk of a worker: the guest's system, a network for pods, and the image under test."""

import json
import re
from pathlib import Path

from guest.cache import cached, cached_script, digest, on_host
from guest.docker_engine import stripped_program
from guest.machine import Guest, prepared
from harness.pages import first_block

POD_SUBNET, POD_GATEWAY = "10.88.0.0/24", "10.88.0.1"
#: The commands of the manifests and of the manual, apart from `martlet`.
TOOLS = "sh sleep touch sync rm true getent"


def upgraded_image() -> str:
    """The image to which the manual upgrades."""
    commands = first_block("setup/kubernetes.md#upgrades-and-restarts")
    (tag,) = re.findall(r'newTag: "(.+)"', commands)
    return f"martlet:{tag}"


def image() -> Path:
    """The archive of an image with only the program, the tools and their libraries.

    The manifests replace the entry point, so the same image can hold the sandbox of each pod.
    """
    script = f"""
        umask 022
        mkdir -p root/{{etc,usr/bin}}
        ln -s usr/bin root/bin
        echo 'hosts: files dns' >root/etc/nsswitch.conf
        install -t root/usr/bin '{stripped_program()}' $(type -P {TOOLS})
        # The program loads this library when it first calls S3.
        curl=$(/sbin/ldconfig -p | awk '$1 == "libcurl.so.4" && !found++ {{ print $NF }}')
        libraries=$(ldd root/usr/bin/* $curl | grep -oP '\\s\\K/\\S+' | sort -u)
        cp --dereference --parents -t root $curl $libraries
        tar -cf layer.tar -C root .
        rm -r root
    """
    names = ["martlet:latest", upgraded_image(), "sandbox:latest"]

    def build(folder: Path) -> None:
        on_host(script, folder)
        settings = {
            "architecture": "amd64",
            "os": "linux",
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest(folder / 'layer.tar')}"]},
            "config": {"Env": ["PATH=/usr/bin"], "Entrypoint": ["sleep", "infinity"]},
        }
        contents = {"Config": "settings.json", "RepoTags": names, "Layers": ["layer.tar"]}
        (folder / "settings.json").write_text(json.dumps(settings))
        (folder / "manifest.json").write_text(json.dumps([contents]))
        on_host("tar -cf image.tar --remove-files manifest.json settings.json layer.tar", folder)

    return cached("kubernetes-image", (script, names), build) / "image.tar"


def worker_disk() -> Path:
    """Its first build downloads packages, so it cannot happen in the network of a test."""
    download = "apt-get download containernetworking-plugins; dpkg-deb -x *.deb .; rm *.deb"
    plugins = cached_script("kubernetes-plugins", download) / "usr/lib/cni"
    payload = {f"plugins/{name}": plugins / name for name in ("bridge", "host-local", "loopback")}
    payload["image.tar"] = image()
    network = {
        "cniVersion": "0.4.0",
        "name": "pods",
        "type": "bridge",
        "isDefaultGateway": True,
        # A Service may lead a pod to itself.
        "hairpinMode": True,
        "ipam": {"type": "host-local", "subnet": POD_SUBNET, "gateway": POD_GATEWAY},
    }
    script = f"""
        install -D -t /opt/cni/bin /payload/plugins/*
        echo '{json.dumps(network)}' | install -D -m 644 /dev/stdin /etc/cni/net.d/pods.conf
        printf '%s\\n' 'version = 2' '[plugins."io.containerd.grpc.v1.cri"]' \\
            'sandbox_image = "sandbox:latest"' 'disable_apparmor = true' \\
            >/etc/containerd/config.toml
        systemctl enable --now containerd
        ctr --namespace k8s.io images import /payload/image.tar
    """

    def prepare(guest: Guest) -> None:
        guest.run(script)

    return prepared("kubernetes-worker", (payload, script), prepare, payload=payload)

"""The options of stores that share one machine, and whose regions split and move early."""

from harness import CORES

OPTIONS = (*CORES, "--cache-size", "16MiB")
# A store reports a change of size that exceeds a sixteenth of this.
REGION_SIZE = ("--region-size", "2MiB")

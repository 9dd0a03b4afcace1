#!/bin/sh
# The real kubectl, except for the two commands for which the API server would ask a kubelet.
# REAL_KUBECTL names that program, and PODS the folder with the simulated pods.
set -eu

# Prints a field of a pod, or of the first pod of KIND/NAME.
field() {
    case $1 in
        */*)
            "$REAL_KUBECTL" get pods -l "app.kubernetes.io/name=${1#*/}" -o "jsonpath={.items[0]$2}"
            ;;
        *) "$REAL_KUBECTL" get pod "$1" -o "jsonpath={$2}" ;;
    esac
}

case "$1 ${2-} ${3-}" in
    "exec "*" --")
        uid=$(field "$2" .metadata.uid)
        shift 3
        exec sh "$PODS/$uid/enter" "$@"
        ;;
    "logs -f "*)
        # It fails until the pod has ended, and the manual repeats it.
        case $(field "$3" .status.phase) in Succeeded | Failed) ;; *) exit 1 ;; esac
        exec cat "$PODS/$(field "$3" .metadata.uid)/log"
        ;;
esac
exec "$REAL_KUBECTL" "$@"

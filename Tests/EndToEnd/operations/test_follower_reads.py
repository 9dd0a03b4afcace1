"""A client reads its own write on a follower."""

from harness import Cluster


def test_a_follower_serves_a_version_that_was_just_acknowledged(tmp_path):
    with Cluster(3, folder=tmp_path) as cluster:
        cluster.divide([], ["m"])
        for number in range(30):
            version = cluster.succeed("PUT", "/v1/kv/z", str(number))["version"]
            option = "at" if number % 2 else "consistency=eventual&min_version"
            read = cluster[number % 3].send("GET", f"/v1/kv/z?replica=follower&{option}={version}")
            assert read.text == str(number), read

"""What an operator sees and changes in a cluster: its stores, regions, leaders and moves."""

import collections

from .client import target
from .settings import MIB
from .waiting import until


def voters(region):
    return {each["store_id"] for each in region["replicas"] if each["role"] != "learner"}


def is_system(region):
    return region.get("system", False)


class Regions:
    """The part of `Cluster` that works through requests and commands alone."""

    def configure(self, **settings):
        self.succeed("PATCH", "/v1/settings", settings)

    def complete_view(self, path):
        def attempt():
            view = self.succeed("GET", path)
            return None if view.get("partial") else view

        return until(attempt, f"a complete response to {path}")

    def stores(self):
        return {store["store_id"]: store for store in self.complete_view("/v1/stores")["stores"]}

    def state(self, node):
        return self.stores()[node.id].get("state")

    def tolerated_failures(self):
        return self.complete_view("/v1/stores").get("tolerated_failures")

    def moves(self):
        return self.succeed("GET", "/v1/moves")

    def regions(self):
        """All regions, the system region too. A node may list only its own during an election."""
        view = self.complete_view("/v1/regions")
        return view["regions"] + ([view["system_region"]] if "system_region" in view else [])

    def region_of(self, key, space="raw"):
        return self.complete_view(target("/v1/regions", key=key, space=space))["regions"][0]

    def placement(self):
        """Each replica as a pair of its region and its store, learners too."""
        return {
            (region["region_id"], replica["store_id"])
            for region in self.regions()
            for replica in region["replicas"]
        }

    def leader(self):
        """The node that leads region 1, and therefore plans the moves."""

        def leads(node):
            return node.get("/v1/status").get("leader_store_id") == node.id

        return self.until(lambda: next(filter(leads, self.serving()), None), "a leader of region 1")

    def transfer_leader(self, region_id, store_id):
        def attempt():
            # A node lists a new region only after it has applied the split.
            for region in (each for each in self.regions() if each["region_id"] == region_id):
                if region.get("leader_store_id") == store_id:
                    return True
                self.send_to_leader(region, "transfer-leader", {"store_id": store_id})
            return False

        self.until(attempt, f"store {store_id} leads region {region_id}")

    def send_to_leader(self, region, action, body):
        """Returns whether the leader of the region has accepted the change."""
        path = f"/v1/regions/{region['region_id']}/{action}"
        leaders = [node for node in self.serving() if node.id == region.get("leader_store_id")]
        return any(node.send("POST", path, body).status == 200 for node in leaders)

    def split(self, key, space="raw"):
        """Also waits until each node lists the border, because the next request goes to any."""
        border = {"key": key, "space": space}

        def starts_there(region):
            return (region.get("start"), region.get("start_space", "raw")) == (key, space)

        def attempt():
            region = self.region_of(key, space)
            return starts_there(region) or self.send_to_leader(region, "split", border)

        def lists_it(node):
            return any(map(starts_there, node.get(target("/v1/regions", **border))["regions"]))

        self.until(attempt, f"a split at {key}")
        self.until(lambda: all(map(lists_it, self.serving())), f"the border {key}", pause=0.01)

    def move(self, key, source, destination, space="raw"):
        def has_moved():
            members = voters(self.region_of(key, space))
            return destination in members and source not in members

        region = self.region_of(key, space)["region_id"]
        self.command("region", "move", region, "--from", source, "--to", destination)
        self.until(has_moved, f"the move of region {region}")

    def is_settled(self, copies, without):
        """Whether each region has its copies, and only on nodes that serve and are wanted."""
        wanted = {node.id for node in self.serving() if node not in without}
        known = {node.id for node in self.nodes if node not in without}
        for region in self.regions():
            members = voters(region)
            if len(members) != len(region["replicas"]) or "leader_store_id" not in region:
                return False
            count = copies
            # Region 1 has five voters from five stores on, and keeps dead ones if no store is left.
            if is_system(region) and len(known) >= 5:
                count = max(copies, min(5, len(wanted)))
                members -= known - wanted if len(wanted) < 5 else set()
            if len(members) != count or not members <= wanted:
                return False
        return True

    def wait_until_settled(self, copies=3, without=()):
        self.until(lambda: self.is_settled(copies, without), f"{copies} copies of each region")

    def weights(self):
        """The bytes of each store as the balance counts them: a region has at least 1 MiB."""
        weights = collections.Counter()
        for region in self.regions():
            weight = 0 if is_system(region) else max(region.get("bytes", 0), MIB)
            weights.update(dict.fromkeys(voters(region), weight))
        return weights

    def wait_until_balanced(self, without=()):
        """Waits until no move is left, and each store has about its share."""

        def is_balanced():
            weights = self.weights()
            sizes = [weights[node.id] for node in self.serving() if node not in without]
            mean = sum(sizes) / len(sizes)
            is_even = mean * 0.7 <= min(sizes) and max(sizes) <= mean * 1.3
            return is_even and not self.moves()["moves"] and self.is_settled(3, without)

        self.until(is_balanced, "an even spread")

    def divide(self, raw_splits, kv_splits):
        """Splits at the keys, and spreads the leaders as the cluster would after some time."""
        for space, keys in (("raw", raw_splits), ("kv", kv_splits)):
            for key in keys:
                self.split(key, space)
        self.wait_until_settled()
        self.spread_leaders()

    def spread_leaders(self):
        """Does at once what the cluster does within about a minute."""
        counts = collections.Counter()
        for region in self.regions():
            leader = region.get("leader_store_id")
            chosen = min(voters(region), key=lambda number: (counts[number], number != leader))
            counts[chosen] += 1
            if chosen != leader:
                self.transfer_leader(region["region_id"], chosen)

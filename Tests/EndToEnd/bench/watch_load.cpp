// The load generator of watches.py: the same HTTP/2 client for Martlet and for etcd's gRPC.
//
// It parses no response. Each value begins with a marker and the time at which its put was due, and
// the generator searches the received bytes for markers. So an event costs it the same with both
// servers. It fails unless every watch receives exactly the expected number of events.
//
//   watch_load SERVER MODE [NAME=NUMBER | prefix=TEXT]...      prints one JSON object
#include "watch_client.h"

#include <algorithm>
#include <map>
#include <random>
#include <sys/resource.h>

namespace {

constexpr int streamsPerConnection = 100;
constexpr int keysPerTransaction = 100;
constexpr int etcdPageKeys = 10000;
constexpr size_t valueBytes = 100;

bool isEtcd = false;
std::string prefix;
std::map<std::string, int64_t> options;

std::string varint(uint64_t number) {
    std::string bytes;
    for (; number > 127; number >>= 7) bytes += char(number | 128);
    return bytes + char(number);
}

std::string field(int tag, const std::string &bytes) {
    return varint(tag << 3 | 2) + varint(bytes.size()) + bytes;
}

std::string field(int tag, int64_t number) { return varint(tag << 3) + varint(number); }

Request grpc(const std::string &method, const std::string &message, bool staysOpen = false) {
    std::string frame(1, 0);
    for (int shift = 24; shift >= 0; shift -= 8) frame += char(message.size() >> shift);
    return {"POST", "/etcdserverpb." + method, "application/grpc", frame + message, staysOpen};
}

std::string key(int64_t index) {
    char digits[24];
    snprintf(digits, sizeof digits, "%07lld", (long long)index);
    return prefix + digits;
}

std::string value(int64_t time) {
    char digits[24];
    snprintf(digits, sizeof digits, "%016llx", (long long)time);
    std::string text = marker + std::string(digits);
    return text + std::string(valueBytes - text.size(), 'v');
}

std::string prefixEnd(std::string text) {
    text.back()++;
    return text;
}

Request put(const std::string &name, int64_t time) {
    if (isEtcd) return grpc("KV/Put", field(1, name) + field(2, value(time)));
    return {"PUT", "/v1/kv/" + name, "text/plain", value(time), false};
}

Request transaction(int64_t first, int64_t step) {
    std::string body;
    for (int64_t index = first; index < first + keysPerTransaction; index++) {
        std::string name = key(index * step);
        body += isEtcd ? field(2, field(2, field(1, name) + field(2, value(0))))
                       : R"(,{"op":"put","key":")" + name + R"(","value":")" + value(0) + "\"}";
    }
    if (isEtcd) return grpc("KV/Txn", body);
    return {"POST", "/v1/txn", "application/json", "{\"then\":[" + body.substr(1) + "]}", false};
}

Request watch(const std::string &start, int64_t since) {
    if (isEtcd) {
        std::string range = field(1, start) + field(2, prefixEnd(start));
        return grpc("Watch/Watch", field(1, range + field(3, since ? since + 1 : 0)), true);
    }
    std::string from = since ? "&since=" + std::to_string(since) : "";
    return {"GET", "/v1/watch?prefix=" + start + from, "", "", false};
}

// Sends `count` requests, or as many as fit before `end`, with `options["depth"]` at a time.
int64_t closedLoop(Client &client, int64_t count, int64_t end,
                   const std::function<Request(int64_t)> &make) {
    std::vector<Connection *> connections;
    for (int made = 0; made < 4; made++) connections.push_back(client.connect(options["port"]));
    int64_t sent = 0, before = client.completed;
    client.runUntil([&] {
        bool isOpen = now() < end;
        while (isOpen && sent < count && sent - (client.completed - before) < options["depth"]) {
            connections[sent % connections.size()]->submit(make(sent));
            sent++;
        }
        return (!isOpen || sent == count) && client.completed - before == sent;
    });
    return sent;
}

// Opens the watches, each on `name(index)`, and returns when all have begun.
std::vector<Stream *> openWatches(Client &client, const std::function<std::string(int)> &name) {
    std::vector<Stream *> watches;
    Connection *connection = nullptr;
    for (int index = 0; index < options["watches"]; index++) {
        if (index % streamsPerConnection == 0) connection = client.connect(options["watch_port"]);
        watches.push_back(connection->submit(watch(name(index), options["since"]), true));
    }
    client.runUntil([&] { return client.begun == int64_t(watches.size()); });
    return watches;
}

void awaitEvents(Client &client, int64_t expected) {
    client.runUntil([&] { return client.events >= expected; });
    if (client.events != expected) fail("more events than changes");
}

// Puts at a fixed rate. Each latency counts from the time at which the put was due.
void latency(Client &client) {
    openWatches(client, [](int) { return prefix; });
    Connection *connection = client.connect(options["port"]);
    client.recordsLatency = true;
    std::mt19937 chance(1);
    int64_t pause = second / options["rate"], count = options["rate"] * options["seconds"];
    int64_t began = now(), sent = 0;
    client.runUntil([&] {
        for (; sent < count && began + sent * pause <= now(); sent++) {
            connection->submit(put(key(chance() % options["keys"]), began + sent * pause));
        }
        client.wakeAt = sent < count ? began + sent * pause : 0;
        return client.completed == count;
    });
    awaitEvents(client, count);
    std::sort(client.latencies.begin(), client.latencies.end());
    printf("\"p50\":%f,\"p99\":%f", client.latencies[count / 2] / 1e6,
           client.latencies[count * 99 / 100] / 1e6);
}

// Puts for some seconds, to keys of which each has one watch or none. The time ends with the last
// event, so that a server gains nothing by delaying its watches.
void puts(Client &client) {
    auto watches = openWatches(client, [](int index) { return key(index) + "/"; });
    std::vector<int64_t> written(options["keys"]);
    std::mt19937 chance(1);
    int64_t began = now(), end = began + options["seconds"] * second;
    int64_t count = closedLoop(client, INT64_MAX, end, [&](int64_t) {
        int64_t index = chance() % written.size();
        written[index]++;
        return put(key(index) + "/k", 0);
    });
    awaitEvents(client, watches.empty() ? 0 : count);
    for (size_t index = 0; index < watches.size(); index++) {
        if (watches[index]->events != written[index]) fail("a watch has the events of another");
    }
    printf("\"rate\":%f", count * 1e9 / (now() - began));
}

// Every put goes to all watches.
void fanOut(Client &client) {
    auto watches = openWatches(client, [](int) { return prefix; });
    int64_t began = now(), count = options["count"];
    closedLoop(client, count, INT64_MAX, [](int64_t index) { return put(key(index), 0); });
    awaitEvents(client, count * watches.size());
    for (Stream *each : watches) {
        if (each->events != count) fail("the watches differ");
    }
    printf("\"rate\":%f", client.events * 1e9 / (now() - began));
}

// Writes every `step`th key.
void fill(Client &client) {
    int64_t began = now(), count = options["count"];
    closedLoop(client, count / keysPerTransaction, INT64_MAX, [](int64_t index) {
        return transaction(index * keysPerTransaction, options["step"]);
    });
    printf("\"rate\":%f", count * 1e9 / (now() - began));
}

void resume(Client &client) {
    int64_t began = now();
    openWatches(client, [](int) { return prefix; });
    awaitEvents(client, options["count"]);
    printf("\"seconds\":%f", (now() - began) / 1e9);
}

// Reads all keys at the version `since`: in one stream, or in etcd's pages.
void scan(Client &client) {
    Connection *connection = client.connect(options["port"]);
    int64_t began = now(), count = options["count"], sent = 0;
    while (client.events < count) {
        int64_t before = client.events;
        std::string range = field(1, key(before)) + field(2, prefixEnd(prefix));
        std::string at = std::to_string(options["since"]);
        connection->submit(
            isEtcd ? grpc("KV/Range", range + field(3, etcdPageKeys) + field(4, options["since"]))
                   : Request{"GET", "/v1/scan?stream=true&prefix=" + prefix + "&at=" + at, "", "",
                             false});
        sent++;
        client.runUntil([&] { return client.completed == sent; });
        if (isEtcd ? client.events == before : client.events != count) fail("keys are missing");
    }
    printf("\"rate\":%f", count * 1e9 / (now() - began));
}

}  // namespace

int main(int count, char **words) {
    const std::map<std::string, void (*)(Client &)> modes = {
        {"latency", latency}, {"puts", puts}, {"fan-out", fanOut},
        {"fill", fill},       {"resume", resume}, {"scan", scan}};
    if (count < 3 || !modes.count(words[2])) fail("usage: watch_load SERVER MODE NAME=VALUE...");
    isEtcd = std::string(words[1]) == "etcd";
    for (int index = 3; index < count; index++) {
        std::string word = words[index], name = word.substr(0, word.find('='));
        std::string text = word.substr(name.size() + 1);
        if (name == "prefix") prefix = text; else options[name] = std::stoll(text);
    }
    Client client;
    int64_t began = now();
    printf("{");
    modes.at(words[2])(client);
    rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    double used = usage.ru_utime.tv_sec + usage.ru_stime.tv_sec +
                  (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
    printf(",\"generator\":%f}\n", used * 1e9 / (now() - began));
}

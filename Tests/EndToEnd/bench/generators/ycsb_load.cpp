// The load generator of ycsb.py: one thread, and the same operations for Martlet and MongoDB.
// Each connection sends its next request when it has a response. One wrong response ends the run.
//
//   ycsb_load SERVER fill port=N rows=N connections=N
//   ycsb_load SERVER mix port=N rows=N connections=N seconds=N round=N [update|insert|scan=N]...
//   ycsb_load SERVER index port=N rows=N connections=1
//   ycsb_load SERVER lookup|page|update port=N rows=N connections=N seconds=N round=N
//   ycsb_load SERVER fill port=N rows=N connections=N states=N [only=N to=N]
//   ycsb_load SERVER state-index port=N rows=N connections=1
//   ycsb_load SERVER take|patch|delete port=N rows=N connections=N changes=N from=N [to=N]
//
// With `states`, the rows get the states from 0 on in turn. `only` writes those of one such state
// again, and gives them the state `to`. A run with `changes` must change so many rows.
// The shares of a mix are percentages, and the rest are reads. Each run on the same data needs a
// new round, from 1 on. The result is one line of JSON.
#include "ycsb_protocols.h"

#include <algorithm>
#include <arpa/inet.h>
#include <chrono>
#include <cstdio>
#include <functional>
#include <map>
#include <netinet/tcp.h>
#include <optional>
#include <sys/epoll.h>
#include <unistd.h>
#include <unordered_set>
#include <utility>

namespace {

constexpr size_t rowsPerFill = 1000;
constexpr int scanRowsMax = 100;
constexpr int rowsPerPage = 50;
// Only a server that hangs is silent for this long.
constexpr int silenceMilliseconds = 120'000;

struct Operation {
    std::string request;
    int rowsWritten = 0;
    int rowsRead = 0;
    // Absent if the rows are not in the order of their ids.
    std::optional<uint64_t> firstId = {};
    // Replaces the check of the rows that are read.
    std::function<bool(const std::string &response)> accepts = {};
};

// Returns the next operation, or nothing at the end of the run.
using Source = std::function<std::optional<Operation>()>;

struct Connection {
    int socket;
    Operation operation;
    double sentAt;
    std::string response;
};

std::map<std::string, uint64_t> options;
std::vector<Connection> connections;
int poller;
// The highest id of the filled rows. Only a scan that reaches it may return fewer rows.
uint64_t lastId = 0;

[[noreturn]] void fail(std::string reason) {
    std::replace_if(reason.begin(), reason.end(), [](uint8_t byte) { return !isprint(byte); }, ' ');
    fprintf(stderr, "ycsb_load: %.1000s\n", reason.c_str());
    exit(1);
}

long checked(long result, const char *call) {
    if (result < 0) fail(std::string(call) + ": " + strerror(errno));
    return result;
}

double now() {
    using namespace std::chrono;
    return duration<double>(steady_clock::now().time_since_epoch()).count();
}

int connectToServer() {
    sockaddr_in address{AF_INET, htons(options["port"]), {htonl(INADDR_LOOPBACK)}, {}};
    int link = checked(socket(AF_INET, SOCK_STREAM, 0), "socket"), on = 1;
    checked(connect(link, reinterpret_cast<sockaddr *>(&address), sizeof address), "connect");
    checked(setsockopt(link, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "setsockopt");
    return link;
}

void openConnections() {
    poller = checked(epoll_create1(0), "epoll_create");
    connections.resize(options["connections"]);
    for (auto &connection : connections) {
        connection.socket = connectToServer();
        epoll_event event{EPOLLIN, {&connection}};
        checked(epoll_ctl(poller, EPOLL_CTL_ADD, connection.socket, &event), "epoll_ctl");
    }
}

// Checks the first row, the order and the number of the rows.
bool hasExpectedRows(const std::string &response, const Operation &operation) {
    const char *at = response.data(), *end = at + response.size();
    uint64_t previous = 0;
    int count = 0;
    while (const void *marker = memmem(at, end - at, idMarker.data(), idMarker.size())) {
        at = static_cast<const char *>(marker) + idMarker.size();
        uint64_t id = strtoull(at, nullptr, 10);
        bool isInOrder = count++ == 0 ? id == operation.firstId : id > previous;
        if (operation.firstId && !isInOrder) return false;
        previous = id;
    }
    bool isAtEnd = operation.firstId && previous >= lastId;
    return count == operation.rowsRead || (count < operation.rowsRead && isAtEnd);
}

// Returns false if the source has no more operations.
bool sendNext(Connection &connection, const Source &source) {
    auto operation = source();
    if (!operation) return false;
    connection.operation = std::move(*operation);
    connection.response.clear();
    connection.sentAt = now();
    for (std::string_view rest = connection.operation.request; !rest.empty();) {
        long sent = send(connection.socket, rest.data(), rest.size(), MSG_NOSIGNAL);
        rest.remove_prefix(checked(sent, "send"));
    }
    return true;
}

// Returns true when the response is complete.
bool receive(Connection &connection, const Protocol &protocol) {
    static char buffer[1 << 16];
    long size = checked(read(connection.socket, buffer, sizeof buffer), "read");
    if (size == 0) fail("the server closed a connection");
    auto &response = connection.response.append(buffer, size);
    if (!protocol.isComplete(response)) return false;
    auto &operation = connection.operation;
    if (!protocol.isSuccess(response, operation.rowsWritten) ||
        !(operation.accepts ? operation.accepts(response) : hasExpectedRows(response, operation))) {
        fail("wrong response to " + operation.request.substr(0, 120) + ": " + response);
    }
    return true;
}

// Runs all operations of the source, and returns their rate, p99 and number as JSON.
std::string run(const Protocol &protocol, const Source &source) {
    // Sorting the rows may take longer than a node waits for the first request of a connection.
    if (connections.empty()) openConnections();
    std::vector<epoll_event> events(connections.size());
    int waiting = 0;
    std::vector<double> latencies;
    double start = now();
    for (auto &connection : connections) waiting += sendNext(connection, source);
    while (waiting > 0) {
        int ready = epoll_wait(poller, events.data(), events.size(), silenceMilliseconds);
        if (checked(ready, "epoll_wait") == 0) fail("the server does not respond");
        for (int index = 0; index < ready; index++) {
            auto &connection = *static_cast<Connection *>(events[index].data.ptr);
            if (!receive(connection, protocol)) continue;
            latencies.push_back(now() - connection.sentAt);
            waiting -= !sendNext(connection, source);
        }
    }
    double seconds = now() - start;
    if (latencies.empty()) fail("nothing was sent; give rows, connections and seconds above 0");
    std::sort(latencies.begin(), latencies.end());
    size_t count = latencies.size();
    return R"({"rate":)" + std::to_string(count / seconds) + R"(,"p99":)" +
           std::to_string(latencies[count * 99 / 100] * 1e3) + R"(,"count":)" +
           std::to_string(count) + "}";
}

// Inserts the rows in the order of their keys, which is the fastest for both servers.
std::string fill(const Protocol &protocol) {
    std::vector<uint64_t> ids(options["rows"]);
    for (size_t row = 0; row < ids.size(); row++) ids[row] = scramble(row);
    std::sort(ids.begin(), ids.end());
    Random random(0);
    const uint64_t states = options["states"];
    const bool isPartial = states > 0 && options.count("only");
    size_t next = isPartial ? options["only"] : 0;
    return run(protocol, [&]() -> std::optional<Operation> {
        std::vector<Row> rows;
        for (; next < ids.size() && rows.size() < rowsPerFill; next += isPartial ? states : 1) {
            auto state = states == 0 ? "" : stateName(isPartial ? options["to"] : next % states);
            rows.emplace_back(ids[next], random, state);
        }
        if (rows.empty()) return {};
        return Operation{protocol.insert(rows), int(rows.size())};
    });
}

std::string mix(const Protocol &protocol) {
    const uint64_t rows = options["rows"], updates = options["update"],
                   inserts = options["insert"], scans = options["scan"];
    for (uint64_t row = 0; row < rows; row++) lastId = std::max(lastId, scramble(row));
    // MongoDB starts a thread for each connection, so the first request of each is not timed.
    size_t greeted = 0;
    run(protocol, [&]() -> std::optional<Operation> {
        if (greeted++ >= connections.size()) return {};
        return Operation{protocol.read(lastId), 0, 1, lastId};
    });
    Random random(options["round"]);
    uint64_t newRow = rows + (options["round"] << 32);
    double end = now() + options["seconds"];
    return run(protocol, [&]() -> std::optional<Operation> {
        if (now() >= end) return {};
        uint64_t id = scramble(drawRow(random, rows)), percent = random() % 100;
        if (percent < updates) return Operation{protocol.update({id, random}), 1};
        if (percent < updates + inserts) {
            return Operation{protocol.insert({Row(scramble(newRow++), random)}), 1};
        }
        if (percent < updates + inserts + scans) {
            int limit = 1 + random() % scanRowsMax;
            return Operation{protocol.scan(id, limit), 0, limit, id};
        }
        return Operation{protocol.read(id), 0, 1, id};
    });
}

std::string createIndexes(const Protocol &protocol, const std::vector<std::string> &requests) {
    auto next = requests.begin();
    return run(protocol, [&]() -> std::optional<Operation> {
        if (next == requests.end()) return {};
        return Operation{*next++};
    });
}

// Repeats one operation of indexes.py, on rows that are all equally likely.
std::string repeat(const Protocol &protocol, const std::string &kind) {
    Random random(options["round"]);
    const uint64_t rows = options["rows"];
    double end = now() + options["seconds"];
    return run(protocol, [&]() -> std::optional<Operation> {
        if (now() >= end) return {};
        uint64_t id = scramble(random() % rows);
        if (kind == "lookup") return Operation{protocol.lookup(id), 0, 1, id};
        if (kind == "update") return Operation{protocol.update({id, random}), 1};
        if (kind != "page") fail("give a mode from the top of ycsb_load.cpp instead of " + kind);
        return Operation{protocol.page(drawWord(random, cityCount), rowsPerPage), 0, rowsPerPage};
    });
}

// Each connection is a worker. No job may be taken twice, and the queue must not run empty.
std::string takeJobs(const Protocol &protocol, const Change &change) {
    std::unordered_set<std::string> taken;
    uint64_t begun = 0;
    // Where the worker that has just got a response without a job continues.
    std::string next;
    auto accepts = [&](const std::string &response) {
        Progress progress = protocol.progress(response);
        if (progress.rows == 0) return !(next = progress.next).empty();
        size_t id = response.find(idMarker);
        return progress.rows == 1 && id != std::string::npos && contains(response, change.to) &&
               taken.insert(response.substr(id + idMarker.size(), idDigits)).second;
    };
    return run(protocol, [&]() -> std::optional<Operation> {
        if (next.empty() && begun++ >= options["changes"]) return {};
        return Operation{protocol.change(change, std::exchange(next, "")), 0, 0, {}, accepts};
    });
}

// Follows the steps of one change to its end, on one connection.
std::string changeAll(const Protocol &protocol, const Change &change) {
    if (options["connections"] != 1) fail("give connections=1");
    uint64_t changed = 0;
    std::optional<Progress> last;
    auto accepts = [&](const std::string &response) {
        Progress progress = protocol.progress(response);
        bool isStuck = last && last->next == progress.next;
        last = progress;
        changed += progress.rows;
        return progress.rows >= 0 && !isStuck;
    };
    std::string figures = run(protocol, [&]() -> std::optional<Operation> {
        if (last && last->next.empty()) return {};
        return Operation{protocol.change(change, last ? last->next : ""), 0, 0, {}, accepts};
    });
    if (changed != options["changes"]) fail(std::to_string(changed) + " rows were changed");
    return figures;
}

std::string runMode(const Protocol &protocol, const std::string &mode) {
    if (mode == "fill") return fill(protocol);
    if (mode == "index") return createIndexes(protocol, protocol.createIndexes());
    if (mode == "state-index") return createIndexes(protocol, {protocol.createStateIndex()});
    std::string from = stateName(options["from"]), to = stateName(options["to"]);
    if (mode == "take") return takeJobs(protocol, {Change::takeOne, from, to});
    if (mode == "patch") return changeAll(protocol, {Change::patchAll, from, to});
    if (mode == "delete") return changeAll(protocol, {Change::deleteAll, from, to});
    return mode == "mix" ? mix(protocol) : repeat(protocol, mode);
}

} // namespace

int main(int count, char **words) {
    for (int index = 3; index < count; index++) {
        char *sign = strchr(words[index], '=');
        if (!sign) fail(std::string("write NAME=NUMBER instead of ") + words[index]);
        options[{words[index], sign}] = atoll(sign + 1);
    }
    if (options["rows"] == 0) fail("give the arguments at the top of ycsb_load.cpp");
    bool isMongoDB = !strcmp(words[1], "MongoDB"), isFill = !strcmp(words[2], "fill");
    Martlet martlet;
    MongoDB mongoDB;
    const Protocol &protocol = isMongoDB ? static_cast<Protocol &>(mongoDB) : martlet;
    if (isMongoDB && isFill && !options.count("only")) {
        std::optional creation = Operation{MongoDB::createCollection()};
        run(protocol, [&] { return std::exchange(creation, std::nullopt); });
    }
    puts(runMode(protocol, words[2]).c_str());
}

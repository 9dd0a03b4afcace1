// The operations of ycsb_load.cpp in Martlet's HTTP/1.1 and in MongoDB's wire protocol.
#pragma once

#include "ycsb_rows.h"

#include <cstring>

inline bool contains(const std::string &bytes, const std::string &part) {
    return memmem(bytes.data(), bytes.size(), part.data(), part.size());
}

// A write of the rows that have the state `from`.
struct Change {
    enum Kind { takeOne, patchAll, deleteAll } kind;
    std::string from, to;
};

// What a response says about a change.
struct Progress {
    int rows;
    // The bounds for the next request, or nothing if the server has seen all rows.
    std::string next = {};
};

struct Protocol {
    virtual ~Protocol() = default;
    virtual std::string read(uint64_t id) const = 0;
    virtual std::string scan(uint64_t id, int limit) const = 0;
    virtual std::string update(const Row &row) const = 0;
    virtual std::string insert(const std::vector<Row> &rows) const = 0;
    // The requests that declare an index for `lookup` and one for `page`.
    virtual std::vector<std::string> createIndexes() const = 0;
    // Finds a row by its member `id`.
    virtual std::string lookup(uint64_t id) const = 0;
    // The rows of a city that have the most credit.
    virtual std::string page(const std::string &city, int limit) const = 0;
    virtual std::string createStateIndex() const = 0;
    // `next` is empty in the first request of a change.
    virtual std::string change(const Change &change, const std::string &next) const = 0;
    virtual Progress progress(const std::string &response) const = 0;
    virtual bool isComplete(const std::string &response) const = 0;
    // `written` is the number of rows in the request, and 0 for a read.
    virtual bool isSuccess(const std::string &response, int written) const = 0;
};

class Martlet : public Protocol {
    static std::string request(const std::string &line, const std::string &body = "") {
        std::string head = line + " HTTP/1.1\r\nHost: 127.0.0.1\r\n";
        if (body.empty()) return head + "\r\n";
        return head + "Content-Type: application/json\r\nContent-Length: " +
               std::to_string(body.size()) + "\r\n\r\n" + body;
    }

    std::string read(uint64_t id) const override { return request("GET /v1/kv/" + key(id)); }

    std::string scan(uint64_t id, int limit) const override {
        return request("GET /v1/scan?start=" + key(id) + "&limit=" + std::to_string(limit));
    }

    std::string update(const Row &row) const override {
        return request("PUT /v1/kv/" + key(row.id), row.json());
    }

    std::string insert(const std::vector<Row> &rows) const override {
        if (rows.size() == 1) {
            // MongoDB's insert also checks that the key is new.
            std::string put = update(rows[0]);
            return put.insert(put.find("\r\n"), "\r\nIf-None-Match: *");
        }
        std::string body = R"({"then":[)";
        for (auto &row : rows) {
            body += R"({"op":"put","key":")" + key(row.id) + R"(","value":")";
            for (char byte : row.json()) {
                if (byte == '"') body += '\\';
                body += byte;
            }
            body += R"("},)";
        }
        body.back() = ']';
        return request("POST /v1/txn", body + "}");
    }

    std::vector<std::string> createIndexes() const override {
        std::string start = R"({"prefix":"user","columns":[)";
        return {request("PUT /v1/indexes/id", start + R"({"name":"id","type":"text"}]})"),
                request("PUT /v1/indexes/best",
                        start + R"({"name":"city","type":"text"},)" +
                            R"({"name":"credit","type":"int64","descending":true}]})")};
    }

    static std::string query(const std::string &column, const std::string &value, int limit,
                             const std::string &members) {
        return request("POST /v1/query",
                       R"({"prefix":"user","select":["_key","_value"],"where":[{"column":")" +
                           column + R"(","op":"eq","value":")" + value + R"("}],"limit":)" +
                           std::to_string(limit) + "," + members + "}");
    }

    std::string lookup(uint64_t id) const override {
        return query("id", idMarker + digits(id), 1, R"("columns":[{"name":"id","type":"text"}])");
    }

    std::string page(const std::string &city, int limit) const override {
        return query("city", city, limit,
                     R"("columns":[{"name":"city","type":"text"},{"name":"credit","type":"int64"}])"
                     R"(,"order_by":[{"column":"credit","descending":true}])");
    }

    std::string createStateIndex() const override {
        return request("PUT /v1/indexes/state",
                       R"({"prefix":"user","columns":[{"name":"state","type":"text"}]})");
    }

    std::string change(const Change &change, const std::string &next) const override {
        // A step of this size keeps the other writers of the range waiting only briefly.
        static const std::string step = R"("limit":1000)";
        std::string members = change.kind == Change::deleteAll
                                  ? R"("op":"delete",)"
                                  : R"("op":"merge","value_json":{"state":")" + change.to + "\"},";
        members += change.kind == Change::takeOne ? R"("limit":1,"return_entry":true)" : step;
        return request("POST /v1/txn?encoding=json",
                       R"({"then":[{)" + (next.empty() ? R"("prefix":"user")" : next) +
                           R"(,"matching":{"columns":[{"name":"state","type":"text"}],)" +
                           R"("where":[{"column":"state","op":"eq","value":")" + change.from +
                           R"("}]},)" + members + "}]}");
    }

    // Neither a key nor a row contains one of the texts that are searched here.
    Progress progress(const std::string &response) const override {
        static const std::string count = R"("count":)", next = R"("next":{)";
        size_t number = response.find(count), bounds = response.find(next);
        int rows = number == std::string::npos ? -1 : atoi(&response[number + count.size()]);
        if (bounds == std::string::npos) return {rows};
        bounds += next.size();
        return {rows, response.substr(bounds, response.find('}', bounds) - bounds)};
    }

    // A response without a length ends with its head, and so fails the check of its content.
    bool isComplete(const std::string &response) const override {
        static const std::string name = "content-length:";
        size_t end = response.find("\r\n\r\n"), field = response.find(name);
        if (end == std::string::npos) return false;
        return field > end || response.size() >= end + 4 + atol(&response[field + name.size()]);
    }

    bool isSuccess(const std::string &response, int written) const override {
        return response.rfind("HTTP/1.1 20", 0) == 0 &&
               (written == 0 || contains(response, R"("version":)"));
    }
};

// The elements of BSON that the requests need, on a little-endian machine.
namespace bson {

template <class Number> std::string bytes(Number number) {
    return {reinterpret_cast<const char *>(&number), sizeof number};
}

inline std::string document(const std::string &elements) {
    return bytes<int32_t>(elements.size() + 5) + elements + '\0';
}

inline std::string element(char type, const std::string &name, const std::string &content) {
    return type + name + '\0' + content;
}

inline std::string real(const char *name, double value) { return element(1, name, bytes(value)); }

inline std::string text(const char *name, const std::string &value) {
    return element(2, name, bytes<int32_t>(value.size() + 1) + value + '\0');
}

inline std::string object(const char *name, const std::string &elements) {
    return element(3, name, document(elements));
}

inline std::string flag(const char *name) { return element(8, name, "\1"); }

inline std::string integer(const char *name, int32_t value) {
    return element(16, name, bytes(value));
}

} // namespace bson

class MongoDB : public Protocol {
    // An OP_MSG: its length, two ids, the opcode, flags, and the sections.
    static std::string command(const char *name, const std::string &arguments,
                               const std::string &sequence = "") {
        using namespace bson;
        constexpr int32_t opcode = 2013;
        std::string rest = bytes<int64_t>(1) + bytes(opcode) + bytes<int32_t>(0) + '\0' +
                           document(text(name, "rows") + arguments + text("$db", "ycsb")) +
                           sequence;
        return bytes<int32_t>(rest.size() + 4) + rest;
    }

    // With `j`, the server responds after it has synced its journal.
    static std::string synced() {
        return bson::object("writeConcern", bson::integer("w", 1) + bson::flag("j"));
    }

    static std::string write(const char *name, std::string list, const std::string &documents) {
        using namespace bson;
        list += '\0' + documents;
        return command(name, synced(), '\1' + bytes<int32_t>(list.size() + 4) + list);
    }

    static std::string find(const std::string &filter, int limit, const std::string &sort = "") {
        using namespace bson;
        return command("find", object("filter", filter) + sort + integer("limit", limit) +
                                   flag("singleBatch"));
    }

    static std::string primaryKey(uint64_t id) { return bson::text("_id", key(id)); }

    static std::string fields(const Row &row) {
        using namespace bson;
        return primaryKey(row.id) + integer("credit", row.credit) + text("email", row.email) +
               text("city", row.city) + text("token", row.token) + text("note", row.note) +
               (row.state.empty() ? "" : text("state", row.state)) + text("id", row.account());
    }

    std::string read(uint64_t id) const override { return find(primaryKey(id), 1); }

    std::string scan(uint64_t id, int limit) const override {
        using namespace bson;
        return find(object("_id", text("$gte", key(id))), limit, object("sort", integer("_id", 1)));
    }

    std::string update(const Row &row) const override {
        using namespace bson;
        return write("update", "updates",
                     document(object("q", primaryKey(row.id)) + object("u", fields(row))));
    }

    std::string insert(const std::vector<Row> &rows) const override {
        std::string documents;
        for (auto &row : rows) documents += bson::document(fields(row));
        return write("insert", "documents", documents);
    }

    static std::string createIndex(const char *name, const std::string &key) {
        using namespace bson;
        std::string index = object("0", text("name", name) + object("key", key));
        return command("createIndexes", element(4, "indexes", document(index)));
    }

    std::vector<std::string> createIndexes() const override {
        using namespace bson;
        return {createIndex("id", integer("id", 1)),
                createIndex("best", integer("city", 1) + integer("credit", -1))};
    }

    std::string lookup(uint64_t id) const override {
        return find(bson::text("id", idMarker + digits(id)), 1);
    }

    std::string page(const std::string &city, int limit) const override {
        using namespace bson;
        return find(text("city", city), limit, object("sort", integer("credit", -1)));
    }

    std::string createStateIndex() const override {
        return createIndex("state", bson::integer("state", 1));
    }

    // The commands behind findOneAndUpdate, updateMany and deleteMany.
    std::string change(const Change &change, const std::string &) const override {
        using namespace bson;
        std::string filter = text("state", change.from);
        std::string set = object("$set", text("state", change.to));
        if (change.kind == Change::takeOne) {
            return command("findAndModify", object("query", filter) + object("update", set) +
                                                flag("new") + synced());
        }
        if (change.kind == Change::deleteAll) {
            return write("delete", "deletes", document(object("q", filter) + integer("limit", 0)));
        }
        return write("update", "updates",
                     document(object("q", filter) + object("u", set) + flag("multi")));
    }

    // The first member `n` has the number of rows, also inside the `lastErrorObject` of a job.
    Progress progress(const std::string &response) const override {
        static const std::string name = bson::element(16, "n", "");
        constexpr size_t headerBytes = 21;
        size_t at = response.find(name, headerBytes);
        int32_t rows = -1;
        if (at != std::string::npos && !contains(response, "errmsg")) {
            response.copy(reinterpret_cast<char *>(&rows), sizeof rows, at + name.size());
        }
        return {rows};
    }

    bool isComplete(const std::string &response) const override {
        return response.compare(0, 4, bson::bytes<int32_t>(response.size())) == 0;
    }

    // An update that changes nothing would need no sync, so it does not count as a success.
    bool isSuccess(const std::string &response, int written) const override {
        using namespace bson;
        if (!contains(response, real("ok", 1))) return false;
        return written == 0 ||
               (contains(response, integer("n", written)) && !contains(response, "errmsg") &&
                !contains(response, integer("nModified", 0)));
    }

  public:
    // A clustered collection keeps its rows in the order of their keys, as Martlet does, and needs
    // no separate index.
    static std::string createCollection() {
        using namespace bson;
        return command("create",
                       object("clusteredIndex", object("key", integer("_id", 1)) + flag("unique")));
    }
};

// The keys, rows and popularity of ycsb_load.cpp. Names in brackets are those of YCSB.
#pragma once

#include <cmath>
#include <cstdint>
#include <random>
#include <string>
#include <vector>

using Random = std::mt19937_64;

// The size of each row as JSON. ycsb.py derives the size of the caches from it.
constexpr size_t rowBytes = 280;
constexpr size_t idDigits = 19;
constexpr size_t cityCount = 256;
// Each row ends with this text and its id, so that responses can be checked without a parser.
inline const std::string idMarker = "account-";

// The magnitude of a number's FNV-1a hash (Utils.fnvhash64). Row n has the id scramble(n).
inline uint64_t scramble(uint64_t number) {
    uint64_t hash = 0xcbf29ce484222325;
    for (int shift = 0; shift < 64; shift += 8) {
        hash = (hash ^ (number >> shift & 255)) * 0x100000001b3;
    }
    return hash >> 63 ? -hash : hash;
}

// Draws the number of a row (ScrambledZipfianGenerator). The ranks are those of ten billion items,
// whatever the number of rows, so the most popular row always gets 3.8 % of the requests.
inline uint64_t drawRow(Random &random, uint64_t rows) {
    constexpr double items = 1e10, theta = 0.99, zetaOfAll = 26.46902820178302;
    static const double zetaOfTwo = 1 + pow(0.5, theta);
    static const double eta = (1 - pow(2 / items, 1 - theta)) / (1 - zetaOfTwo / zetaOfAll);
    double share = std::uniform_real_distribution<>()(random);
    uint64_t rank = share * zetaOfAll;
    if (share * zetaOfAll >= zetaOfTwo) rank = items * pow(1 - eta * (1 - share), 1 / (1 - theta));
    return scramble(rank) % rows;
}

inline std::string digits(uint64_t id) {
    std::string text = std::to_string(id);
    return std::string(idDigits - text.size(), '0') + text;
}

// The key of a row (insertorder=hashed, zeropadding=19).
inline std::string key(uint64_t id) { return "user" + digits(id); }

inline std::string drawText(Random &random, const char (&alphabet)[17], size_t length) {
    std::string text;
    for (uint64_t bits = 0; text.size() < length; bits >>= 4) {
        if (text.size() % 16 == 0) bits = random();
        text += alphabet[bits & 15];
    }
    return text;
}

inline const std::string &drawWord(Random &random, size_t choices = 4096) {
    static const auto words = [] {
        Random fixed;
        std::vector<std::string> all(4096);
        for (auto &word : all) word = drawText(fixed, "acdefhilmnorstuw", 3 + fixed() % 7);
        return all;
    }();
    return words[random() % choices];
}

inline std::string stateName(uint64_t number) { return "state-" + std::to_string(number); }

// A customer with repeated and with unique parts, so that it compresses like real data.
struct Row {
    uint64_t id;
    int32_t credit;
    std::string email, city, token, note;
    // Only the rows of conditions.py have this member.
    std::string state;

    Row(uint64_t id, Random &random, const std::string &state = "")
        : id(id), credit(random() % 100000), email(drawWord(random) + "@example.org"),
          city(drawWord(random, cityCount)), token(drawText(random, "0123456789abcdef", 32)),
          state(state) {
        size_t room = rowBytes - json().size();
        while (note.size() < room) note.append(drawWord(random)).push_back(' ');
        note.resize(room);
    }

    std::string account() const { return idMarker + digits(id); }

    std::string json() const {
        return R"({"credit":)" + std::to_string(credit) + R"(,"email":")" + email +
               R"(","city":")" + city + R"(","token":")" + token + R"(","note":")" + note +
               (state.empty() ? "" : R"(","state":")" + state) + R"(","id":")" + account() +
               R"("})";
    }
};

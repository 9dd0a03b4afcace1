// Makes the searches in RocksDB's own skip list cheaper. They are the largest part of a write.
//
// Debian builds RocksDB with assertions, so an insertion compares about 120 pairs of keys, each
// through two virtual calls and a thread-local counter. The list accepts any comparator, and gets
// one with the same order and none of that.
//
// An entry begins with the length of its key as a varint. The key is that of the user, followed by
// eight bytes in little-endian order: the sequence number, and the type in the lowest byte.
// rocksdb/memtablerep.h calls this format frozen, and each new memtable checks it.
#include "CRocksExtras.h"

#include <rocksdb/memtablerep.h>
#include <rocksdb/options.h>
#include <rocksdb/slice_transform.h>

#include <endian.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

namespace {

using KeyComparator = rocksdb::MemTableRep::KeyComparator;

constexpr size_t word_bytes = 8;

uint64_t word_at(const char *bytes) {
    uint64_t word;
    memcpy(&word, bytes, word_bytes);
    return word;
}

/// Ascending by the user's key, then descending by the sequence number.
class BytewiseOrder final : public KeyComparator {
public:
    rocksdb::Slice decode_key(const char *entry) const override {
        size_t size = static_cast<uint8_t>(*entry++);
        if (size < 0x80) return {entry, size};
        size &= 0x7F;
        for (int shift = 7; entry[-1] & 0x80; shift += 7) {
            size |= static_cast<size_t>(*entry++ & 0x7F) << shift;
        }
        return {entry, size};
    }

    int operator()(const char *a, const char *b) const override {
        return compare(decode_key(a), decode_key(b));
    }

    int operator()(const char *a, const rocksdb::Slice &b) const override {
        return compare(decode_key(a), b);
    }

private:
    /// The last word may reach into the sequence number, where a difference does not count.
    static int compare(rocksdb::Slice a, rocksdb::Slice b) {
        size_t shared = std::min(a.size(), b.size()) - word_bytes;
        for (size_t at = 0; at < shared; at += word_bytes) {
            uint64_t x = word_at(a.data() + at), y = word_at(b.data() + at);
            if (x == y) continue;
            x = be64toh(x);
            y = be64toh(y);
            if (at + __builtin_clzll(x ^ y) / 8 >= shared) break;
            return x < y ? -1 : 1;
        }
        if (a.size() != b.size()) return a.size() < b.size() ? -1 : 1;
        uint64_t x = le64toh(word_at(a.data() + shared)) >> 8;
        uint64_t y = le64toh(word_at(b.data() + shared)) >> 8;
        return (x < y) - (x > y);
    }
};

/// Keys that are prefixes of each other, differ in each part, and have both sizes of varint.
std::vector<std::string> sample_entries() {
    std::vector<std::string> entries;
    for (size_t size : {0, 1, 8, 9, 200}) {
        for (char last : {'a', '\xFF'}) {
            for (uint64_t number : {0x100, 0x101, 0x10001}) {
                std::string key(size, 'a');
                if (size > 0) key.back() = last;
                uint64_t footer = htole64(number);
                key.append(reinterpret_cast<const char *>(&footer), word_bytes);
                std::string length(1, static_cast<char>(key.size()));
                if (key.size() >= 0x80) length.push_back(1);
                entries.push_back(length + key);
            }
        }
    }
    return entries;
}

bool agree(const KeyComparator &first, const KeyComparator &second) {
    auto entries = sample_entries();
    for (const auto &a : entries) {
        for (const auto &b : entries) {
            int x = first(a.data(), b.data()), y = second(a.data(), b.data());
            if ((x < 0) != (y < 0) || (x > 0) != (y > 0)) return false;
        }
    }
    return true;
}

/// It keeps the name of its base, so that the options file names a list that RocksDB knows.
class BytewiseSkipLists : public rocksdb::SkipListFactory {
public:
    using SkipListFactory::CreateMemTableRep;

    rocksdb::MemTableRep *CreateMemTableRep(const KeyComparator &given,
                                            rocksdb::Allocator *allocator,
                                            const rocksdb::SliceTransform *transform,
                                            rocksdb::Logger *logger) override {
        const KeyComparator &chosen = agree(order_, given) ? order_ : given;
        return SkipListFactory::CreateMemTableRep(chosen, allocator, transform, logger);
    }

private:
    BytewiseOrder order_;
};

/// Gives each kind of record, known by its first byte, its own insertion hint. A commit writes
/// ascending versions between its intents, and would otherwise search for the place of each.
class RecordKinds final : public rocksdb::SliceTransform {
public:
    /// Only the options file has this name, and RocksDB opens a database without reading that file.
    const char *Name() const override { return "martlet.kinds"; }

    bool InDomain(const rocksdb::Slice &key) const override { return !key.empty(); }

    /// The memtable keeps the result, so it has to be a part of the key.
    rocksdb::Slice Transform(const rocksdb::Slice &key) const override {
        size_t size = key.starts_with("g") ? own_record_bytes : 1;
        return {key.data(), std::min(size, key.size())};
    }

private:
    /// The prefix g, the region, and the first letter of a name (`RegionDescriptor.ownKey`).
    static constexpr size_t own_record_bytes = 10;
};

/// The search for a new key begins at the last insertion with the same prefix. Such a hint takes
/// about 250 bytes until the flush, so no prefix includes bytes that users choose.
/// Range tombstones would share these hints (facebook/rocksdb#5118), so none is ever written.
void speed_up(rocksdb_options_t *options, const rocksdb::SliceTransform *prefixes) {
    auto *object = reinterpret_cast<rocksdb::Options *>(options);
    object->memtable_factory = std::make_shared<BytewiseSkipLists>();
    object->memtable_insert_with_hint_prefix_extractor.reset(prefixes);
}

} // namespace

void crocks_speed_up_memtables(rocksdb_options_t *options) { speed_up(options, new RecordKinds); }

void crocks_speed_up_memtables_by_prefix(rocksdb_options_t *options, size_t prefix_bytes) {
    speed_up(options, rocksdb::NewCappedPrefixTransform(prefix_bytes));
}

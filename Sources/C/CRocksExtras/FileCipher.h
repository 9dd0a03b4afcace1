// The header and the key stream of one encrypted file of RocksDB. The format is frozen:
//
//     8 bytes    "MRTCRYP1", the magic number with the format
//     8 bytes    the id of the data key
//     32 bytes   random salt
//     32 bytes   HMAC-SHA-256 of the above, under the key derived for "martlet file header"
//                zeros up to byte 4,096, so that the contents keep their alignment to pages
//     the rest   AES-256-CTR under the key derived for "martlet file contents"
//
// Keys are derived from the data key and the salt. Each file thus has its own, and its counter is
// simply the offset in the contents divided by 16, which cannot overflow.
#pragma once

#include "../CSealing/include/CSealing.h"

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet {

using Key = std::array<uint8_t, MARTLET_KEY_BYTES>;

struct DataKey {
    explicit DataKey(const uint8_t *start);

    Key bytes;
    std::array<uint8_t, MARTLET_KEY_ID_BYTES> id;
};

class FileCipher {
public:
    /// Draws a salt, and returns the header of the new file in `header`.
    static FileCipher create(const DataKey &key, std::string *header);

    /// Returns nothing unless one of the keys has made this header.
    static std::optional<FileCipher> open(const std::vector<DataKey> &keys,
                                          std::string_view header);

    /// Encrypts or decrypts the contents at `offset`, also in place. Any thread may call it.
    void apply(uint64_t offset, const char *input, size_t count, char *output) const;

private:
    FileCipher(const DataKey &key, const uint8_t *salt);

    Key key_;
};

} // namespace martlet

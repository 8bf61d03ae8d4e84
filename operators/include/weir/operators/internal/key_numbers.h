#pragma once

#include <weir/runtime/bytes.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace weir::internal {

// Numbers keys from 0 in the order in which they are added. A key consists of bytes and a tag.
//
// Bounds: the owner clears it, at the latest at 4 GiB of keys. Threading: confined to its owner.
class KeyNumbers {
 public:
  KeyNumbers();

  // The key's number, or size() if it has none.
  std::size_t find(ByteView key, std::int64_t tag = 0);
  // Gives the number size() to the key that was last passed to find(), even if it has a number.
  void add(ByteView key);
  void clear();

  ByteView key(std::size_t number) const {
    return {bytes_.data() + keys_[number].begin, keys_[number].size};
  }
  std::size_t size() const { return keys_.size(); }
  std::size_t key_bytes() const { return bytes_.size(); }

 private:
  struct Key {
    std::uint32_t begin = 0;  // in bytes_
    std::uint32_t size = 0;
    std::int64_t tag = 0;
    std::uint64_t head = 0;  // stands for a short key, whose bytes would be another cache miss
  };
  struct Slot {
    std::uint32_t hash = 0;
    std::uint32_t key = 0;  // number + 1; 0: empty
  };

  void grow();

  std::vector<Slot> slots_;
  std::vector<Key> keys_;
  std::string bytes_;
  std::size_t found_slot_ = 0;
  std::int64_t found_tag_ = 0;
};

}  // namespace weir::internal

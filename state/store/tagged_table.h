#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace weir::state {

// A hash table of items whose keys are stored elsewhere. It probes an array of 32-bit hashes, so a
// miss reads no item, and resizing reads no key. insert() and erase() move the items.
//
// Bounds: above its smallest size, between 1/4 and 3/4 of the slots are in use.
template <class Item>
class TaggedTable {
 public:
  void prefetch(std::uint64_t hash) const {
    __builtin_prefetch(&tags_[wrap(tag_of(hash))], 1);
    __builtin_prefetch(&items_[wrap(tag_of(hash))], 1);
  }

  // Null if no item with this hash `matches`.
  template <class Matches>
  Item* find(std::uint64_t hash, const Matches& matches) {
    const std::uint32_t tag = tag_of(hash);
    __builtin_prefetch(&items_[wrap(tag)]);
    for (std::size_t i = wrap(tag); tags_[i] != kFree; i = wrap(i + 1)) {
      if (tags_[i] == tag && matches(items_[i])) {
        return &items_[i];
      }
    }
    return nullptr;
  }

  void insert(std::uint64_t hash, Item item) {
    if (++size_ > tags_.size() / 4 * 3) {
      resize(tags_.size() * 2);
    }
    place(tag_of(hash), std::move(item));
  }

  // `item` is a result of find().
  void erase(const Item* item) {
    auto hole = static_cast<std::size_t>(item - items_.data());
    for (std::size_t i = wrap(hole + 1); tags_[i] != kFree; i = wrap(i + 1)) {
      if (wrap(i - tags_[i]) >= wrap(i - hole)) {  // its probe has passed the hole
        tags_[hole] = tags_[i];
        items_[hole] = std::move(items_[i]);
        hole = i;
      }
    }
    tags_[hole] = kFree;
    items_[hole] = Item();
    if (--size_ < tags_.size() / 4 && tags_.size() > kSlotsMin) {
      resize(tags_.size() / 2);
    }
  }

 private:
  static constexpr std::uint32_t kFree = 0;
  static constexpr std::size_t kSlotsMin = 16;

  static std::uint32_t tag_of(std::uint64_t hash) {
    const auto tag = static_cast<std::uint32_t>(hash >> 32U);
    return tag == kFree ? 1 : tag;
  }
  std::size_t wrap(std::size_t index) const { return index & (tags_.size() - 1); }

  void place(std::uint32_t tag, Item item) {
    std::size_t i = wrap(tag);
    while (tags_[i] != kFree) {
      i = wrap(i + 1);
    }
    tags_[i] = tag;
    items_[i] = std::move(item);
  }

  void resize(std::size_t slots) {
    std::vector<std::uint32_t> tags(slots);
    std::vector<Item> items(slots);
    tags.swap(tags_);
    items.swap(items_);
    for (std::size_t i = 0; i < tags.size(); ++i) {
      if (tags[i] != kFree) {
        place(tags[i], std::move(items[i]));
      }
    }
  }

  std::vector<std::uint32_t> tags_ = std::vector<std::uint32_t>(kSlotsMin);
  std::vector<Item> items_ = std::vector<Item>(kSlotsMin);
  std::size_t size_ = 0;
};

}  // namespace weir::state

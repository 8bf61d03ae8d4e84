#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/types.h>
#include <weir/state/key_hash.h>

#include <atomic>
#include <cstdint>
#include <cstring>

/// @file
/// Internal: the layout of a key and its values in the memory of a store.

/// @cond INTERNAL
namespace weir::state::internal {

// One cache line; long keys and values are on the heap. Threading: see KeyValueStore, CheckpointJob.
struct alignas(64) StoreEntry {
  // `bytes` holds the value or a pointer to a HeapValue.
  struct Value {
    Timestamp timestamp = kNoTimestamp;
    char bytes[8] = {};
  };
  // Its bytes follow it.
  struct HeapValue {
    std::uint32_t size;
    std::uint32_t capacity;
  };

  static constexpr std::size_t kInlineKey = 16;
  static constexpr std::size_t kInlineValue = 8;
  static constexpr std::size_t kAllocationOverhead = 16;
  // Sizes above the inline ones.
  static constexpr std::uint8_t kHeapKey = 255;
  static constexpr std::uint8_t kHeap = 253;
  static constexpr std::uint8_t kNull = 254;
  static constexpr std::uint8_t kNone = 255;  // the key is unchanged in the commit scope
  // `flags`
  static constexpr std::uint8_t kPending = 1;
  static constexpr std::uint8_t kReferenced = 2;
  static constexpr std::uint8_t kLive = 4;
  static constexpr std::uint8_t kStored = 8;    // the checkpoint may hold a value
  static constexpr std::uint8_t kIndexed = 16;  // is in the KeyIndex
  // `dirty`: at most two generations are alive, the frozen one and the present one.
  static constexpr std::uint8_t kClean = 0;
  static constexpr std::uint8_t kDirtyEven = 1;
  static constexpr std::uint8_t kDirtyOdd = 2;
  static constexpr std::uint8_t kBusy = 3;  // a thread is copying the committed value

  char key[kInlineKey] = {};      // inline and zero-padded, or a pointer and a 32-bit size
  Value committed;                // read by the checkpoint's thread under `dirty`
  Value open;                     // the value in the commit scope
  std::uint32_t tag = 0;          // high half of the hash
  std::uint32_t last_change = 0;  // sequence of PendingResults::mark()
  std::uint8_t key_size = 0;
  std::uint8_t committed_size = 0;
  std::uint8_t open_size = 0;
  std::uint8_t flags = 0;
  std::uint8_t touched = 0;  // low bits of the scope that last used it
  std::atomic<std::uint8_t> dirty{0};

  static const HeapValue* heap_value(const Value& value) {
    const HeapValue* heap = nullptr;
    std::memcpy(&heap, value.bytes, sizeof(heap));
    return heap;
  }

  static NullableBytes view(const Value& value, std::uint8_t size) {
    if (size <= kInlineValue) [[likely]] {
      return ByteView(value.bytes, size);
    }
    if (size == kHeap) {
      const HeapValue* heap = heap_value(value);
      return ByteView(reinterpret_cast<const char*>(heap + 1), heap->size);
    }
    return {};
  }

  static std::size_t heap_footprint(const Value& value, std::uint8_t size) {
    return size == kHeap ? sizeof(HeapValue) + heap_value(value)->capacity + kAllocationOverhead
                         : 0;
  }

  ByteView heap_key() const {
    const char* bytes = nullptr;
    std::uint32_t size = 0;
    std::memcpy(&bytes, key, sizeof(bytes));
    std::memcpy(&size, key + sizeof(bytes), sizeof(size));
    return {bytes, size};
  }

  ByteView key_view() const { return key_size == kHeapKey ? heap_key() : ByteView(key, key_size); }

  NullableBytes latest_value() const {
    return open_size == kNone ? view(committed, committed_size) : view(open, open_size);
  }

  bool matches(ByteView wanted) const {
    if (wanted.size() <= kInlineKey) [[likely]] {
      return key_size == wanted.size() && has_inline_key(wanted.data(), wanted.size());
    }
    return key_size == kHeapKey && heap_key() == wanted;
  }

  std::size_t key_footprint() const {
    return key_size == kHeapKey ? heap_key().size() + kAllocationOverhead : 0;
  }

  // With its key and its committed value.
  std::size_t footprint() const {
    return sizeof(StoreEntry) + key_footprint() + heap_footprint(committed, committed_size);
  }

  void clear_flag(std::uint8_t flag) { flags &= static_cast<std::uint8_t>(~flag); }

 private:
  bool has_inline_key(const char* other, std::size_t size) const {
    if (size >= 8) {
      return load64(key) == load64(other) && load64(key + size - 8) == load64(other + size - 8);
    }
    if (size >= 4) {
      return load32(key) == load32(other) && load32(key + size - 4) == load32(other + size - 4);
    }
    for (std::size_t i = 0; i < size; ++i) {
      if (key[i] != other[i]) {
        return false;
      }
    }
    return true;
  }
};
static_assert(sizeof(StoreEntry) == 64);

}  // namespace weir::state::internal
/// @endcond

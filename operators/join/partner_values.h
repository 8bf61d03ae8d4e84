#pragma once

#include <weir/operators/internal/erased.h>
#include <weir/state/key_value_store.h>

#include <array>
#include <cstddef>
#include <memory>
#include <string>

namespace weir::internal {

// Decodes stored values, and remembers the last one for each hash of a key, so that a value with
// many partners is decoded once.
//
// Bounds: kSlots values of at most kValueBytesMax. Threading: confined to the task.
class PartnerValues {
 public:
  explicit PartnerValues(SerdeFactory make_serde)
      : make_serde_(make_serde), uncached_(make_serde()) {}

  // The result is valid until the next call.
  Result<const void*> read(ByteView key, ByteView bytes) {
    if (bytes.size() > kValueBytesMax) {
      return uncached_->read(bytes);
    }
    Slot& slot = slots_[state::KeyValueStore::hash(key) % kSlots];
    if (slot.object != nullptr && slot.bytes == bytes) {
      return slot.object;
    }
    if (slot.serde == nullptr) {
      slot.serde = make_serde_();
    }
    slot.object = nullptr;
    slot.bytes.assign(bytes);
    WEIR_TRY_ASSIGN(slot.object, slot.serde->read(slot.bytes));
    return slot.object;
  }

 private:
  static constexpr std::size_t kSlots = 256;
  static constexpr std::size_t kValueBytesMax = 4096;

  struct Slot {
    std::string bytes;
    std::unique_ptr<ErasedSerde> serde;
    const void* object = nullptr;  // owned by the serde
  };

  SerdeFactory make_serde_;
  std::unique_ptr<ErasedSerde> uncached_;
  std::array<Slot, kSlots> slots_;
};

}  // namespace weir::internal

#pragma once

#include "log/format/record/key_placement.h"

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <cstdint>

namespace weir::log {

// Compares the keys of one batch with the KeyPlacement of its topic. The verdict is separate from
// the validation of the batch, because the duplicate of a stored batch must still succeed.
//
// Threading: confined to its owner. It borrows `name`.
class KeyCheck {
 public:
  KeyCheck(const KeyPlacement& placement, const TopicPartition& name)
      : placement_(placement), name_(name) {}

  // Requires: KeyPlacement::partitions is not 0.
  void add(const NullableBytes& key);
  // Whether a key belongs in another partition, even if the growth is only announced.
  bool has_misplaced_key() const { return has_misplaced_key_; }
  std::uint32_t keys_past_cut() const { return keys_past_cut_; }
  // Errors: kInvalidRecord, if a key has missed its cut.
  Status verdict() const;

 private:
  const KeyPlacement placement_;
  const TopicPartition& name_;
  bool has_misplaced_key_ = false;
  std::uint32_t keys_past_cut_ = 0;
  PartitionId missed_home_;  // of the last of them
};

// kUnavailable, for a batch that is sent to a new partition before the growth has opened it.
Error not_open_yet(const TopicPartition& name);

}  // namespace weir::log

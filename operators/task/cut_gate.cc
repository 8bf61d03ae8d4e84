#include "operators/task/cut_gate.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <functional>
#include <string_view>

namespace weir::internal {
namespace {

// A collision only makes a record wait longer.
std::size_t gated_key_hash(NullableBytes key) {
  return std::hash<std::string_view>()(key.view());
}

}  // namespace

void KeysBelowCut::add(std::span<const RecordView> records, Offset cut) {
  for (const RecordView& record : records) {
    if (record.offset < cut && !record.key.is_null()) {
      records_.emplace_back(gated_key_hash(record.key), record.offset);
    }
  }
  charge_.set(records_.capacity() * sizeof(records_.front()));
}

void KeysBelowCut::finish() {
  std::ranges::sort(records_);
}

Offset KeysBelowCut::finished_at(NullableBytes key) const {
  if (key.is_null()) {
    return from_;
  }
  const std::size_t hash = gated_key_hash(key);
  const auto after = std::ranges::upper_bound(records_, std::pair(hash, Offset(INT64_MAX)));
  const bool has_key = after != records_.begin() && std::prev(after)->first == hash;
  return has_key ? std::prev(after)->second.next() : from_;
}

void CutGate::set_cuts(std::size_t child, std::vector<Cut> cuts) {
  Child& gated = children_[child];
  if (gated.cuts != cuts) {
    gated = {std::move(cuts)};
    fifos_.set_blocker(child, std::nullopt);
  }
  update();
}

void CutGate::update() {
  for (auto& [index, child] : children_) {
    std::erase_if(child.cuts, [this](const Cut& cut) { return is_reached(cut); });
    if (child.blocker.has_value() && is_reached(*child.blocker)) {
      child.blocker.reset();
      fifos_.set_blocker(index, std::nullopt);
    }
  }
  std::erase_if(children_, [](const auto& entry) { return entry.second.cuts.empty(); });
  const auto is_obsolete = [this](const Cut& cut) {
    return std::ranges::none_of(children_, [&](const auto& entry) {
      return std::ranges::count(entry.second.cuts, cut) > 0;
    });
  };
  std::erase_if(keys_, [&](const auto& entry) { return is_obsolete(entry.first); });
  if (wanted_.has_value() && is_obsolete(*wanted_)) {
    wanted_.reset();
    fifos_.set_stalled(false);
  }
}

void CutGate::provide(std::unique_ptr<KeysBelowCut> keys) {
  WEIR_ASSERT(wanted_.has_value());
  keys_[*std::exchange(wanted_, std::nullopt)] = std::move(keys);
  fifos_.set_stalled(false);
}

std::size_t CutGate::admit(const PartitionGroup::Run& run) {
  std::span<const RecordView> records = run.records;
  // The run ends where a child rejoins the merge.
  for (const auto& [index, child] : children_) {
    if (child.blocker.has_value() && child.blocker->parent == run.partition) {
      records = {records.begin(),
                 std::ranges::lower_bound(records, child.blocker->offset, {}, &RecordView::offset)};
    }
  }
  if (const auto child = children_.find(run.partition); child != children_.end()) {
    for (auto cut = child->second.cuts.begin(); cut != child->second.cuts.end() && !records.empty();
         ++cut) {
      records = records.first(admit_past(*cut, run.partition, records));
    }
  }
  return records.size();
}

std::size_t CutGate::admit_past(const Cut& cut, std::size_t child,
                                std::span<const RecordView> records) {
  const Offset position = fifos_.position(cut.parent);
  Offset needed(cut.offset.value() - kLookaheadOffsetsMax);
  if (records.front().timestamp == 0) {
    needed = cut.offset;  // a substitute time, which does not tell where the record belongs
  } else if (const auto keys = keys_.find(cut); keys != keys_.end()) {
    const auto waiting = std::ranges::find_if(records, [&](const RecordView& record) {
      return keys->second->finished_at(record.key) > position;
    });
    if (waiting != records.begin()) {
      return static_cast<std::size_t>(waiting - records.begin());
    }
    needed = keys->second->finished_at(waiting->key);
  } else if (position >= needed) {
    wanted_ = cut;
    fifos_.set_stalled(true);
    return 0;
  }
  WEIR_ASSERT(needed <= cut.offset);  // or the child would wait for a record that may never come
  children_.at(child).blocker = {cut.parent, needed};
  fifos_.set_blocker(child, cut.parent);
  return 0;
}

}  // namespace weir::internal

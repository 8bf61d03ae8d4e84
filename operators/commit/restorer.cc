#include "operators/commit/restorer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

Status Restorer::begin(Backend& backend, std::span<StoreLifecycle* const> stores) {
  if (stores.empty()) {
    return {};
  }
  std::vector<TopicPartition> changelogs;
  for (StoreLifecycle* store : stores) {
    WEIR_TRY_ASSIGN(const StoreLifecycle::Tail tail, store->prepare_restore(backend));
    parts_.push_back({store, tail});
    changelogs.push_back(store->changelog());
  }
  WEIR_TRY_ASSIGN(source_, backend.make_source({.read_committed = true}));
  WEIR_TRY(source_->assign(std::move(changelogs)));
  for (std::uint32_t i = 0; i < parts_.size(); ++i) {
    WEIR_TRY(source_->seek(i, parts_[i].tail.start.next_offset));
    WEIR_TRY(finish_if_done(i));
  }
  return {};
}

Status Restorer::finish_if_done(std::uint32_t index) {
  const Part& part = parts_[index];
  if (!part.is_done()) {
    return {};
  }
  if (mode_ == Mode::kToEnd) {
    source_->pause(index);
  }
  return part.store->store().finish_restore(part.tail.start);
}

Status Restorer::apply(const RecordBlock& block) {
  Part& part = parts_[block.assignment];
  if (!block.status.ok()) {
    return Error(block.status.error())
        .with_context(fmt::format("restore store {} from {}", part.store->name(),
                                  part.store->changelog().to_string()));
  }
  part.tail.start.next_offset = block.next_offset;
  part.tail.start.leader_epoch = block.leader_epoch;
  if (mode_ == Mode::kFollow) {
    part.tail.end = std::max({part.tail.end, block.next_offset, block.last_stable_offset});
  }
  WEIR_TRY(part.store->store().restore(block.records, part.tail.start));
  restored_ += block.records.size();
  return finish_if_done(block.assignment);
}

Result<bool> Restorer::step(Duration timeout) {
  if (mode_ == Mode::kFollow || !std::ranges::all_of(parts_, &Part::is_done)) {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(timeout));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(apply(block));
    }
    for (const Part& part : parts_) {
      part.store->store().yield_memory();  // one that is restored must not starve the others
    }
  }
  return std::ranges::all_of(parts_, &Part::is_done);
}

}  // namespace weir::internal

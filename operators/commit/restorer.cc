#include "operators/commit/restorer.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

Status Restorer::begin(Backend& backend, std::span<StoreLifecycle* const> stores) {
  if (stores.empty()) {
    return {};
  }
  std::erase_if(parts_, [](const Part& part) { return part.store == nullptr; });
  for (StoreLifecycle* store : stores) {
    WEIR_TRY_ASSIGN(const StoreLifecycle::Tail tail, store->prepare_restore(backend));
    parts_.push_back({store, tail});
  }
  if (source_ == nullptr) {
    WEIR_TRY_ASSIGN(source_, backend.make_source({.read_committed = true}));
  }
  std::vector<TopicPartition> changelogs;
  changelogs.reserve(parts_.size());
  for (const Part& part : parts_) {
    changelogs.push_back(part.store->changelog());
  }
  WEIR_TRY(source_->assign(std::move(changelogs)));
  for (std::uint32_t i = 0; i < parts_.size(); ++i) {
    WEIR_TRY(source_->seek(i, parts_[i].tail.start.next_offset));
    WEIR_TRY(finish_if_done(i));
  }
  return {};
}

std::uint32_t Restorer::index_of(const StoreLifecycle& store) const {
  const auto found = std::ranges::find(parts_, &store, &Part::store);
  WEIR_ASSERT(found != parts_.end());
  return static_cast<std::uint32_t>(found - parts_.begin());
}

const StoreLifecycle::Tail& Restorer::tail(const StoreLifecycle& store) const {
  return parts_[index_of(store)].tail;
}

// A new assignment would discard what the source has fetched for the others.
void Restorer::remove(const StoreLifecycle& store) {
  const std::uint32_t index = index_of(store);
  source_->pause(index);
  parts_[index].store = nullptr;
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
      if (part.store != nullptr) {
        part.store->store().yield_memory();  // one that is restored must not starve the others
      }
    }
  }
  return std::ranges::all_of(parts_, &Part::is_done);
}

}  // namespace weir::internal

#include "operators/task/store_lateness.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/store_binding.h>
#include <weir/runtime/assert.h>

#include <fmt/format.h>

namespace weir::internal {

StoreBinding::StoreBinding(ProcessorCore& core, std::string_view name, const StoreTypes& types,
                           state::StoreKind kind)
    : core_(&core), store_(core.find_store(name, types)) {
  const state::StoreKind actual = store_ == nullptr ? kind : store_->options().schema.kind;
  if (actual != kind &&
      (kind != state::StoreKind::kWindow || actual != state::StoreKind::kWindowWithDuplicates)) {
    core.fail(Error(Errc::kInvalidArgument,
                    fmt::format("operator '{}' opens the {} store '{}' as a {} store; use the "
                                "handle that was given to process()",
                                core.site().name, state::store_kind_name(actual), name,
                                state::store_kind_name(kind))));
    store_ = nullptr;
  }
}

bool StoreBinding::usable() const {
  WEIR_ASSERT(core_ != nullptr);
  return store_ != nullptr;
}

Timestamp StoreBinding::time() const {
  WEIR_ASSERT(core_ != nullptr);
  return core_->time();
}

bool StoreBinding::check(const Status& status) const {
  observe_changes(core_->site().task);
  if (!status.ok()) {
    core_->fail(status.error(), FailureKind::kInfrastructure);
  }
  return status.ok();
}

bool StoreBinding::check_write(const Result<bool>& accepted, Timestamp row_time) const {
  if (!check(accepted.status())) {
    return false;
  }
  if (!*accepted) {
    core_->site().drop(DropReason::kLate, core_->flow_for(kNoTimestamp, {}, {}));
    core_->site().task.late_records().add(lateness_in(*store_, LateKind::kWrite, row_time));
  }
  return *accepted;
}

void StoreBinding::missed_history(Timestamp as_of) const {
  core_->site().task.late_records().add(lateness_in(*store_, LateKind::kLookup, as_of));
  core_->site().task.set_aside(DropReason::kLate, core_->flow_for(kNoTimestamp, {}, {}),
                               core_->site().name);
}

}  // namespace weir::internal

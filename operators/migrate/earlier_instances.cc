#include "operators/migrate/earlier_instances.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

bool has_fields_of_0_7(const RecordedPlan::Store& store) {
  return store.emit != RecordedEmit::kUnknown || store.row_lifetime_ms != 0;
}

}  // namespace

bool may_be_of_earlier_release(const RecordedPlan& recorded, const RecordedPlan& program,
                               const OrderPlan& order) {
  if (!recorded.has_earlier_format) {
    return false;
  }
  // Under such a plan, version 0.7 writes no origins either, and its records would be sorted first.
  if (order.has_origins()) {
    return true;
  }
  if (std::ranges::any_of(recorded.stores, has_fields_of_0_7)) {
    return false;
  }
  const auto was_recorded_without_them = [&](const RecordedPlan::Store& store) {
    return has_fields_of_0_7(store) &&
           std::ranges::count(recorded.stores, store.name, &RecordedPlan::Store::name) > 0;
  };
  // Version 0.6 is the first to record inputs.
  return recorded.inputs.empty() || std::ranges::any_of(program.stores, was_recorded_without_them);
}

Error earlier_release_error(const std::string& application_id, const std::string& member) {
  return {Errc::kLocked,
          fmt::format("application {} has a running instance that may be of Weir 0.6 or earlier "
                      "(client {}); nothing was changed. Stop all instances and start again. An "
                      "instance that was killed counts as running for session.timeout.ms",
                      application_id, member)};
}

}  // namespace weir::internal

#pragma once

#include "log/coordinator/group/group_manager.h"

#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace weir::log {

// GroupExecutor::execute() for an operation that returns a value. `done(code, value)` gets a default
// value unless the code is NONE.
template <class Operation, class Callback>
void query_group(GroupExecutor& executor, const std::string& group, Operation operation,
                 Callback done) {
  using Value = std::invoke_result_t<Operation&, GroupManager&, GroupTime, GroupEffects&>;
  const auto value = std::make_shared<Value>();
  executor.execute(
      group,
      [value, run = std::move(operation)](GroupManager& manager, GroupTime now, GroupEffects& out) {
        *value = run(manager, now, out);
      },
      [value, reply = std::move(done)](std::int16_t code) {
        reply(code, code == 0 ? std::move(*value) : Value());
      });
}

}  // namespace weir::log

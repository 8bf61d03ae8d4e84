#pragma once

#include <weir/operators/application_state.h>
#include <weir/runtime/backend.h>

#include <string>
#include <vector>

namespace weir::cli {

// Refuses the input as the output, and an output topic that another application writes from another
// input: a table of it would mix both. Over the same input several may share one, since they come
// to the same results. `admin` is that of the backend that the application reads from. Errors:
// kInvalidArgument.
Status check_output(Admin& admin, const ApplicationFolder& application,
                    const std::vector<std::string>& inputs, const std::string& output);

}  // namespace weir::cli

#pragma once

#include <weir/operators/application_state.h>
#include <weir/runtime/backend.h>

#include <cstdint>
#include <string>

namespace weir::averages {

// The `repartitions` argument of average_prices(). A symbol can be in several input partitions, if
// the topic grew or a producer used another partitioner, so a new application repartitions unless
// its input has a single partition. An existing application keeps the topology of its state.
Result<std::int32_t> choose_repartitions(Admin& admin, const ApplicationFolder& application,
                                         const std::string& input);

}  // namespace weir::averages

#pragma once

#include <weir/operators/app_snapshot.h>

#include <string>

// Parts of a topology in the names that its author chose, instead of generated ones.

namespace weir::report {

// "store totals", "operator parse", or "an operator on input orders".
std::string operator_words(const AppSnapshot& app, const std::string& name);
// Replaces "operator 'NAME'" in a message of the application if the name is generated.
std::string without_generated_names(const AppSnapshot& app, std::string text);

bool is_repartition(const AppSnapshot& app, const TopicPartition& partition);
// "orders-3", or for a repartition topic "the regrouped input orders".
std::string partition_words(const AppSnapshot& app, const TopicPartition& partition);

}  // namespace weir::report

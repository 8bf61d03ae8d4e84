#pragma once

#include <weir/state/schemas/schema_registry.h>

#include <memory>

namespace weir::main_program {

// A registry that reads from `real`, and keeps the schemas that are new to it in memory. Null if
// `real` is.
std::shared_ptr<SchemaRegistry> make_trial_registry(std::shared_ptr<SchemaRegistry> real);

}  // namespace weir::main_program

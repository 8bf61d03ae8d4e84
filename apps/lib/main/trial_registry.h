#pragma once

#include <weir/state/schemas/schema_registry.h>

#include <memory>

namespace weir::main_program {

// A registry that reads from `real`, and keeps the schemas that are new to it in memory. Null if
// `real` is, and `real` itself if it is such a registry.
std::shared_ptr<SchemaRegistry> make_trial_registry(std::shared_ptr<SchemaRegistry> real);
// A registry for a run on files, which starts without schemas.
std::shared_ptr<SchemaRegistry> make_memory_registry();
bool is_trial_registry(const SchemaRegistry* registry);

}  // namespace weir::main_program

#pragma once

#include <weir/operators/topology.h>

namespace CLI {
class App;
}

namespace weir::main_program {

// Makes --help open with examples for the topology's topics, and list the options by subject.
// `topology` outlives `app`.
void set_help_text(CLI::App& app, const Topology& topology);

}  // namespace weir::main_program

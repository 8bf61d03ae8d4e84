#pragma once

#include <weir/weir.h>

#include <map>
#include <string>

namespace weir_ordinary {

// The functions that build each program, by its name.
using Jobs = std::map<std::string, void (*)(weir::StreamBuilder&)>;

namespace plain {
Jobs jobs();
}  // namespace plain

namespace special {
Jobs jobs();
}  // namespace special

namespace state {
Jobs jobs();
}  // namespace state

}  // namespace weir_ordinary

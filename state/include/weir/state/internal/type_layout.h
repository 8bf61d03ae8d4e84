#pragma once

#include <string_view>
#include <vector>

namespace weir::state {

// A parsed type layout, such as "aggregate<long,string>@2". It refers to the text.
struct TypeLayout {
  std::string_view name;
  std::vector<TypeLayout> arguments = {};
  std::string_view version = {};  // also holds the arguments of a type that is nested too deeply

  bool is(std::string_view wanted, std::size_t count) const {
    return name == wanted && arguments.size() == count;
  }
};

// Removes one layout from the front of `text`.
TypeLayout take_layout(std::string_view& text, int depth = 0);

}  // namespace weir::state

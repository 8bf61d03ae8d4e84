#pragma once

#include <string>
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
  // Of an argument of "object<...>": its name in JSON.
  std::string member_name() const;
};

// The name of a JSON member within a layout, where the characters "<>,@%" are percent-encoded.
std::string escape_member_name(std::string_view name);

// Removes one layout from the front of `text`.
TypeLayout take_layout(std::string_view& text, int depth = 0);

}  // namespace weir::state

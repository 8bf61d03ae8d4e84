#pragma once

#include <cstdint>
#include <optional>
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

// A layout has the members of an "object<...>" in the order of their names. This returns their
// indexes in the order of the struct, if the process has made a layout of one with these names.
// Of several such structs, it takes the last. Threading: safe.
std::vector<std::size_t> declared_order(const TypeLayout& object);

// The layout of a Windowed or SessionWindowed key. It refers to the text.
struct WindowedLayout {
  struct Parts {
    std::string_view key;
    std::int64_t start = 0;
    std::optional<std::int64_t> end = {};  // of a session
  };

  // nullopt for other types.
  static std::optional<WindowedLayout> of(std::string_view layout);
  // nullopt if the bytes are too short.
  std::optional<Parts> split(std::string_view bytes) const;

  std::string_view key;
  bool is_session = false;
};

}  // namespace weir::state

#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace weir::state {

// Whether registries and their clients know a file of this path, so that a schema imports it
// without a reference.
bool is_known_protobuf_import(std::string_view path);

// The text of such a file, unless it is part of libprotobuf.
std::optional<std::string> known_protobuf_import_text(std::string_view path);

}  // namespace weir::state

#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

// The member of a JSON object that --key names, serialized as a key of type `layout`; nullopt if it
// is null. Threading: any thread may call it.
// Errors: kInvalidArgument if the member is missing, kInvalidRecord.
Result<std::optional<std::string>> key_of_member(ByteView value, const std::string& member,
                                                 const std::string& layout);

// The same for the valid JSON text of that member. The key refers to that text or to `buffer`.
Result<NullableBytes> key_of_json(std::string_view json, std::string_view layout,
                                  std::string& buffer);

}  // namespace weir::cli

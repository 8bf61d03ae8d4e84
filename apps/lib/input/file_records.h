#pragma once

#include "apps/lib/input/notices.h"

#include <weir/main/file_format.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace weir::cli {

// Receives the serialized value of a line, or why the line is none.
using TakeValue = std::function<Status(const Result<std::string_view>& value, std::uint64_t line)>;

// What the records of a file become.
struct RecordType {
  std::string layout;
  std::string key_member;  // of --key; CSV keeps this column even if the type lacks it
  std::string key_layout;
};

// Passes each record of a file to `take`. A line may have up to a megabyte. It sets the file of
// `notices`. Requires: check_format() accepts `format`. Errors: those of `take`; all others name the
// file.
Status read_file_records(const std::string& path, const RecordType& type, const FileFormat& format,
                         Notices& notices, const TakeValue& take);

// Whatever is wrong with the content is rejected input, not a wrong option or damaged data.
Status as_rejected_input(const Status& read);

}  // namespace weir::cli

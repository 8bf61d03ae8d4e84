#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/input/row_pipeline.h"

#include <weir/main/file_format.h>
#include <weir/runtime/result.h>

#include <string>

namespace weir::cli {

// What the records of a file become.
struct RecordType {
  std::string layout;      // see json_reading_layout()
  std::string key_member;  // of --key; CSV keeps this column even if the type lacks it
  std::string key_layout;
};

// Passes each record of a file to a decoder. A line may have up to a megabyte. It sets the file of
// `notices`. Requires: check_format() accepts `format`. Errors: those of deliver(); all others name the
// file.
Status read_file_records(const std::string& path, const RecordType& type, const FileFormat& format,
                         Notices& notices, const Decoding& decoding);

}  // namespace weir::cli

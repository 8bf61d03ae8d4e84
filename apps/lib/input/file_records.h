#pragma once

#include "apps/lib/input/notices.h"
#include "apps/lib/input/row_pipeline.h"
#include "apps/lib/input/schema_layout.h"
#include "apps/lib/input/text/input_file.h"

#include <weir/main/file_format.h>
#include <weir/runtime/result.h>

#include <string>

namespace weir::cli {

// What the records of a file become.
struct RecordType {
  std::string layout;      // see json_reading_layout()
  std::string key_member;  // of --key; CSV keeps this column even if the type lacks it
  std::string key_layout;
  SchemaLayout schema = {};  // of a Protobuf or Avro record, whose `layout` is then "json"
};

// Passes each record of a file to a decoder. A line may have up to a megabyte. It sets the file of
// `notices`. Requires: check_format() accepts `format`. Errors: those of deliver(); all others name the
// file.
Status read_file_records(const std::string& path, const RecordType& type, const FileFormat& format,
                         Notices& notices, const Decoding& decoding);
// The same for the open file of that path.
Status read_file_records(InputFile& file, const std::string& path, const RecordType& type,
                         const FileFormat& format, Notices& notices, const Decoding& decoding);

}  // namespace weir::cli

#pragma once

#include <weir/export/export.h>
#include <weir/state/schemas/record_converter.h>

#include <set>
#include <string>

namespace weir::exporting {

// Notices if a number of a Protobuf message gets another name, which fills another column.
// Bounds: 2,000 names; further ones are compared with those, but not kept.
class RenamedFields {
 public:
  // Requires: the schema is Protobuf. Errors: kInvalidConfig for a new name, unless it is allowed.
  Status observe(const ExportOptions& options, const WriterSchema& schema);

  // ExportPosition::protobuf_fields.
  const std::set<std::string>& fields() const { return fields_; }
  void add(const std::set<std::string>& fields) { fields_.insert(fields.begin(), fields.end()); }

 private:
  std::set<std::string> fields_;
};

}  // namespace weir::exporting

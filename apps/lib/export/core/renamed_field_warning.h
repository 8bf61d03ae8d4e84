#pragma once

#include <weir/state/schemas/record_converter.h>

#include <set>
#include <string>

namespace weir::exporting {

// Warns if a number of a Protobuf message gets another name, which fills another column.
// Bounds: 2,000 names; further ones are compared with those, but not kept.
class RenamedFieldWarning {
 public:
  // Requires: the schema is Protobuf.
  void observe(const std::string& topic, const WriterSchema& schema);

  // ExportPosition::protobuf_fields.
  const std::set<std::string>& fields() const { return fields_; }
  void add(const std::set<std::string>& fields) { fields_.insert(fields.begin(), fields.end()); }

 private:
  std::set<std::string> fields_;
};

}  // namespace weir::exporting

#pragma once

#include "apps/lib/input/object_splitter.h"
#include "apps/weir/commands.h"
#include "apps/weir/json_input.h"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

struct NamedFieldForm {
  bool is_positional = false;  // the object has just the named fields, in their order
  bool key_is_object = false;  // even if there is one key field
};

// Takes the key and the timestamp from the members that --key-field and --timestamp-field name.
class NamedFields {
 public:
  // `options` outlives it.
  explicit NamedFields(const ProduceOptions& options)
      : options_(options), names_(options.named_fields()) {}

  // The members of an object, which are valid until the next call. Errors: kInvalidRecord.
  Result<std::span<const ExportMember>> split(std::string_view object);
  // Sets the key and the timestamp of `record`, as far as they are named. Errors: kInvalidRecord.
  Status read(std::span<const ExportMember> members, NamedFieldForm form, JsonInputRecord& record);

 private:
  Status select(std::span<const ExportMember> members);
  Status read_key(std::span<const ExportMember> members, NamedFieldForm form,
                  JsonInputRecord& record) const;

  const ProduceOptions& options_;
  std::vector<std::string> names_;
  ObjectSplitter splitter_;
  std::vector<ExportMember> selected_;
};

}  // namespace weir::cli

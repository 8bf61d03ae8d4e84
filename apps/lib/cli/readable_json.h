#pragma once

#include <weir/operators/internal/output_types.h>
#include <weir/state/internal/type_layout.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Shows the keys or values of one type for --readable: times are ISO 8601, a float has only its own
// digits, and members are in the order of their struct. Immutable.
class ReadableJson {
 public:
  // Times are in the zone of the windows of `keys`.
  ReadableJson(std::string_view layout, internal::OutputKeys keys);

  // What does not match the type is as in state::value_json().
  std::string of(ByteView bytes) const;

 private:
  struct Form {
    enum class Kind { kUnchanged, kTime, kFloat, kObject, kElements, kMap };
    Kind kind = Kind::kUnchanged;
    std::vector<Form> parts = {};  // those of kElements repeat
    std::string name = {};         // of a member
    // The seconds that a time in digits counts, as a fraction.
    std::int64_t numerator = 1;
    std::int64_t denominator = 1;
  };

  static Form form_of(const state::TypeLayout& type);
  std::string rewrite(const Form& form, std::string_view json) const;
  std::string rewrite_object(const Form& form, std::string_view json) const;
  std::string rewrite_array(const Form& form, std::string_view json) const;
  std::string rewrite_time(const Form& form, std::string_view json) const;

  std::string layout_;
  internal::OutputKeys keys_;
  Form form_;
};

}  // namespace weir::cli

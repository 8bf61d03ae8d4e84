#pragma once

#include <weir/runtime/result.h>

#include <memory>
#include <mutex>
#include <string>
#include <string_view>

struct pcre2_real_code_8;

namespace weir::state {

// A regular expression of ECMA-262 that matches code points. It also has `(?i)`, a leading `(?s)`,
// `\A`, `\z`, `\Z`, POSIX classes and possessive quantifiers, which are syntax errors in its Unicode
// mode and mean the same as in Perl.
//
// Threading: thread-safe.
class JsonPattern {
 public:
  explicit JsonPattern(std::string source);

  const std::string& source() const { return source_; }
  // Why the pattern is invalid or not supported, and the remedy; empty if it can be used.
  const std::string& defect() const { return defect_; }

  // Whether the pattern occurs in `text`.
  // Errors: kInvalidArgument if there is a defect, or at the limit of steps or memory.
  Result<bool> search(std::string_view text) const;

  // True if no text matches both. It recognizes only different prefixes, as in ^a_ and ^b_.
  bool excludes(const JsonPattern& other) const;

 private:
  std::string source_;
  std::string defect_;
  std::unique_ptr<pcre2_real_code_8, void (*)(pcre2_real_code_8*)> code_;
  // Machine code is generated on first use, because most processes never validate.
  mutable std::once_flag is_optimized_;
};

}  // namespace weir::state

#include "state/schemas/json_schema_pattern.h"

#include "state/schemas/json_schema_pattern_syntax.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <fmt/format.h>

#include <array>
#include <pcre2.h>

namespace weir::state {
namespace {

// A search that exceeds one of these is an error.
constexpr std::uint32_t kPatternStepsMax = 50'000'000;
constexpr std::uint32_t kPatternMemoryKibMax = 256 << 10;
// What a thread keeps between searches.
constexpr std::uint32_t kPatternKeptKibMax = 256;

std::string pcre_error_text(int code) {
  std::array<PCRE2_UCHAR, 256> text{};
  pcre2_get_error_message(code, text.data(), text.size());
  return reinterpret_cast<const char*>(text.data());
}

// A pattern that exceeds a limit of PCRE2 can be valid in ECMA-262.
std::string describe_pattern_error(int code) {
  const std::string cause = pcre_error_text(code);
  switch (code) {
    case PCRE2_ERROR_QUANTIFIER_TOO_BIG:
      return "it has a count above 65535; limit the length with minLength and maxLength instead";
    case PCRE2_ERROR_PATTERN_TOO_LARGE:
      return "it compiles to more than 64 KiB, with a copy of a group for each repetition; replace "
             "large counts with * or +, and limit the length with minLength and maxLength";
    case PCRE2_ERROR_PARENTHESES_NEST_TOO_DEEP:
      return cause + "; use fewer levels of groups";
    default:  // the codes for a lookbehind depend on the version of PCRE2
      return cause + (cause.find("lookbehind") != std::string::npos
                          ? "; give each lookbehind a short, fixed length"
                          : "; use the syntax of ECMA-262");
  }
}

// The memory and the limits of searches.
class PatternSearcher {
 public:
  explicit PatternSearcher(std::uint32_t memory_kib) {
    WEIR_ASSERT(data_ != nullptr && context_ != nullptr);
    pcre2_set_match_limit(context_.get(), kPatternStepsMax);
    pcre2_set_depth_limit(context_.get(), kPatternStepsMax);
    pcre2_set_heap_limit(context_.get(), memory_kib);
    // Without a stack, PCRE2 uses 32 KiB of the thread's.
    stack_.reset(pcre2_jit_stack_create(32 << 10, std::size_t{memory_kib} << 10U, nullptr));
    pcre2_jit_stack_assign(context_.get(), nullptr, stack_.get());
  }

  int search(const pcre2_code* code, std::string_view text) {
    return pcre2_match(code, reinterpret_cast<PCRE2_SPTR>(text.empty() ? "" : text.data()),
                       text.size(), 0, 0, data_.get(), context_.get());
  }

 private:
  template <class T>
  using Owned = std::unique_ptr<T, void (*)(T*)>;

  Owned<pcre2_match_data> data_{pcre2_match_data_create(1, nullptr), pcre2_match_data_free};
  Owned<pcre2_jit_stack> stack_{nullptr, pcre2_jit_stack_free};
  Owned<pcre2_match_context> context_{pcre2_match_context_create(nullptr),
                                      pcre2_match_context_free};
};

// What every matching text starts with.
std::string_view literal_pattern_prefix(std::string_view source) {
  if (!source.starts_with('^') || source.find('|') != std::string_view::npos) {
    return {};
  }
  source.remove_prefix(1);
  const std::size_t end = source.find_first_not_of(
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-:/@#");
  const bool is_last_optional = end != 0 && end < source.size() &&
                                std::string_view("*?{").find(source[end]) != std::string::npos;
  return source.substr(0, is_last_optional ? end - 1 : end);
}

}  // namespace

JsonPattern::JsonPattern(std::string source)
    : source_(std::move(source)), code_(nullptr, pcre2_code_free) {
  const Result<std::string> translated = ecma_pattern_to_pcre(source_);
  if (!translated.ok()) {
    defect_ = translated.error().message();
    return;
  }
  const std::unique_ptr<pcre2_compile_context, void (*)(pcre2_compile_context*)> context(
      pcre2_compile_context_create(nullptr), pcre2_compile_context_free);
  WEIR_ASSERT(context != nullptr);
  pcre2_set_compile_extra_options(context.get(), PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
  int error = 0;
  PCRE2_SIZE offset = 0;
  code_.reset(pcre2_compile(reinterpret_cast<PCRE2_SPTR>(translated->data()), translated->size(),
                            PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_MATCH_UNSET_BACKREF, &error,
                            &offset, context.get()));
  if (code_ == nullptr) {
    defect_ = describe_pattern_error(error);
  }
}

Result<bool> JsonPattern::search(std::string_view text) const {
  if (code_ == nullptr) {
    return Error(Errc::kInvalidArgument, defect_);
  }
  // If this fails, PCRE2 interprets the pattern.
  std::call_once(is_optimized_, [this] { pcre2_jit_compile(code_.get(), PCRE2_JIT_COMPLETE); });
  thread_local PatternSearcher searcher(kPatternKeptKibMax);
  int found = searcher.search(code_.get(), text);
  if (found == PCRE2_ERROR_JIT_STACKLIMIT || found == PCRE2_ERROR_HEAPLIMIT) {
    found = PatternSearcher(kPatternMemoryKibMax).search(code_.get(), text);
  }
  if (found < 0 && found != PCRE2_ERROR_NOMATCH) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the pattern {} is too costly for a text of {} bytes ({}); avoid "
                             "nested repetitions in it",
                             source_, text.size(), pcre_error_text(found)));
  }
  return found >= 0;
}

bool JsonPattern::excludes(const JsonPattern& other) const {
  const std::string_view one = literal_pattern_prefix(source_);
  const std::string_view two = literal_pattern_prefix(other.source_);
  return !one.starts_with(two) && !two.starts_with(one);
}

}  // namespace weir::state

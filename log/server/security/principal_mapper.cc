#include "log/server/security/principal_mapper.h"

#include <weir/runtime/json_text.h>

#include <boost/regex.hpp>
#include <boost/regex/pending/unicode_iterator.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <locale>
#include <optional>
#include <utility>
#include <vector>

namespace weir::log {
namespace {

// Patterns match characters, not bytes. Throws if the text is not UTF-8.
std::wstring to_characters(std::string_view text) {
  using Decoder = boost::u8_to_u32_iterator<std::string_view::const_iterator>;
  std::wstring characters;
  for (Decoder at(text.begin(), text.begin(), text.end());
       at != Decoder(text.end(), text.begin(), text.end()); ++at) {
    characters += static_cast<wchar_t>(*at);
  }
  return characters;
}

std::string from_characters(const std::wstring& characters) {
  std::string text;
  boost::utf8_output_iterator encoder(std::back_inserter(text));
  for (const wchar_t character : characters) {
    *encoder++ = static_cast<std::uint32_t>(character);
  }
  return text;
}

struct MappingRule {
  std::optional<boost::wregex> pattern = {};  // nullopt: DEFAULT
  std::wstring format = {};                   // in Boost's syntax
  char letter_case = '\0';                    // 'L', 'U' or neither
};

// Removes and returns the text before the first slash that no backslash escapes.
Result<std::string_view> take_rule_part(std::string_view& rest) {
  for (std::size_t i = 0; i < rest.size(); i += rest[i] == '\\' ? 2U : 1U) {
    if (rest[i] == '/') {
      const std::string_view part = rest.substr(0, i);
      rest.remove_prefix(i + 1);
      return part;
    }
  }
  return Error(Errc::kInvalidConfig, "a slash is missing");
}

// Boost accepts these constructs, but gives them another meaning than Java does.
Status check_portable_pattern(const std::string& pattern) {
  static const boost::regex unsupported(
      R"(&&|\[:|\\[<>`'hHvV]|\\[pP](?!\{(Alpha|Alnum|Digit|Lower|Upper|Punct|Space)\}))"
      R"(|\[\^?(\\.|[^\]\\])*\[)");
  boost::smatch found;
  if (boost::regex_search(pattern, found, unsupported)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{} is not supported", json_string(found.str())));
  }
  return {};
}

// In Java, a backslash quotes the next character, and $N takes as many digits as name a group.
std::wstring replacement_format(std::wstring_view java, std::size_t groups) {
  const auto is_digit_at = [&](std::size_t i) {
    return i < java.size() && java[i] >= L'0' && java[i] <= L'9';
  };
  const auto digit_at = [&](std::size_t i) { return static_cast<std::size_t>(java[i] - L'0'); };
  std::wstring format;
  for (std::size_t i = 0; i < java.size(); ++i) {
    if (java[i] == L'$' && is_digit_at(i + 1) && digit_at(i + 1) <= groups) {
      std::size_t group = digit_at(++i);
      while (is_digit_at(i + 1) && (group * 10) + digit_at(i + 1) <= groups) {
        group = (group * 10) + digit_at(++i);
      }
      format.append(L"${").append(std::to_wstring(group)).append(L"}");
    } else if (java.substr(i).starts_with(L"${")) {
      format += L"$+";
    } else {
      i += java[i] == L'\\' && i + 1 < java.size() ? 1U : 0U;
      format.append(java[i] == L'$' || java[i] == L'\\' ? 2 : 1, java[i]);
    }
  }
  return format;
}

void skip_any_of(std::string_view& rest, std::string_view characters) {
  rest.remove_prefix(std::min(rest.find_first_not_of(characters), rest.size()));
}

// Boost throws if the pattern is malformed.
Result<MappingRule> take_rule(std::string_view& rest) {
  constexpr std::string_view kDefault = "DEFAULT";
  constexpr std::string_view kRule = "RULE:";
  MappingRule rule;
  if (rest.starts_with(kDefault)) {
    rest.remove_prefix(kDefault.size());
  } else if (rest.starts_with(kRule)) {
    rest.remove_prefix(kRule.size());
    WEIR_TRY_ASSIGN(const std::string_view pattern, take_rule_part(rest));
    WEIR_TRY_ASSIGN(const std::string_view replacement, take_rule_part(rest));
    WEIR_TRY(check_portable_pattern(std::string(pattern)));
    boost::wregex& compiled = rule.pattern.emplace();
    compiled.imbue(std::locale::classic());
    compiled.assign(to_characters(pattern),
                    boost::wregex::perl | boost::wregex::no_mod_m | boost::wregex::no_mod_s);
    rule.format = replacement_format(to_characters(replacement), compiled.mark_count());
    if (rest.starts_with('L') || rest.starts_with('U')) {
      rule.letter_case = rest.front();
      rest.remove_prefix(1);
    }
  }
  skip_any_of(rest, " \t");
  if (!rest.empty() && rest.front() != ',') {
    return Error(Errc::kInvalidConfig, "the text is not a rule");
  }
  return rule;
}

Result<MappingRule> try_take_rule(std::string_view& rest) {
  try {
    return take_rule(rest);
  } catch (const std::exception& failure) {
    return Error(Errc::kInvalidConfig, failure.what());
  }
}

std::wstring with_letter_case(const std::wstring& name, char letter_case) {
  const bool is_ascii = std::ranges::all_of(name, [](wchar_t c) { return c < 128; });
  const std::locale locale = is_ascii ? std::locale::classic() : std::locale("C.UTF-8");
  std::wstring changed;
  for (const wchar_t c : name) {
    if (letter_case == 'L') {
      changed += std::tolower(c, locale);
    } else if (c == L'\u00df') {
      changed += L"SS";
    } else {
      changed += std::toupper(c, locale);
    }
  }
  return changed;
}

class RuleMapper final : public PrincipalMapper {
 public:
  explicit RuleMapper(std::vector<MappingRule> rules) : rules_(std::move(rules)) {}

  Result<std::string> map(const std::string& subject) const override {
    std::string cause = "no rule matches";
    try {
      if (std::optional<std::string> user = apply_rules(subject)) {
        return std::move(*user);
      }
    } catch (const std::exception& failure) {
      cause = failure.what();
    }
    return Error(Errc::kUnauthorized,
                 fmt::format("ssl.principal.mapping.rules gives no user for {}: {}; add a rule for "
                             "it, or end the rules with DEFAULT",
                             json_string(subject.substr(0, 512)), cause));
  }

 private:
  std::optional<std::string> apply_rules(const std::string& subject) const {
    const std::wstring characters = to_characters(subject);
    for (const MappingRule& rule : rules_) {
      if (!rule.pattern) {
        return subject;
      }
      if (boost::regex_match(characters, *rule.pattern)) {
        const std::wstring user = boost::regex_replace(characters, *rule.pattern, rule.format);
        return from_characters(rule.letter_case == '\0' ? user
                                                        : with_letter_case(user, rule.letter_case));
      }
    }
    return std::nullopt;
  }

  const std::vector<MappingRule> rules_;
};

}  // namespace

Result<std::unique_ptr<PrincipalMapper>> PrincipalMapper::parse(std::string_view rules) {
  std::vector<MappingRule> parsed;
  for (skip_any_of(rules, ", \t"); !rules.empty(); skip_any_of(rules, ", \t")) {
    const std::string_view start = rules;
    Result<MappingRule> rule = try_take_rule(rules);
    if (!rule.ok()) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("ssl.principal.mapping.rules: at {}: {}; write "
                               "RULE:pattern/replacement/ with an optional L or U, or DEFAULT",
                               json_string(start.substr(0, 128)), rule.error().message()));
    }
    parsed.push_back(std::move(rule).value());
  }
  return std::unique_ptr<PrincipalMapper>(std::make_unique<RuleMapper>(std::move(parsed)));
}

}  // namespace weir::log

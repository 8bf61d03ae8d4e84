#include "log/s3/aws_profile.h"

#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

namespace weir::log::s3 {
namespace {

using Sections = std::map<std::string, Fields>;

constexpr std::string_view kProfileBlanks = " \t\r";

Sections parse_sections(std::string_view text) {
  Sections sections;
  std::string section;
  std::string parent;  // the last key without a value, to which deeper lines belong
  std::size_t parent_indent = 0;
  while (!text.empty()) {
    const std::string_view raw = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), raw.size() + 1));
    const std::string line(weir::internal::trimmed(raw, kProfileBlanks));
    const std::size_t equals = line.find_first_of("=:");
    if (line.starts_with('[')) {
      section = weir::internal::trimmed(line.substr(1, line.find(']') - 1), kProfileBlanks);
      sections.try_emplace(section);
      parent.clear();
    } else if (equals != std::string::npos && line[0] != '#' && line[0] != ';') {
      const std::string key = weir::internal::lower_case(
          weir::internal::trimmed(line.substr(0, equals), kProfileBlanks));
      const std::string value(weir::internal::trimmed(line.substr(equals + 1), kProfileBlanks));
      const std::size_t indent = raw.find_first_not_of(" \t");
      if (!parent.empty() && indent > parent_indent) {
        sections[section][fmt::format("{}.{}", parent, key)] = value;
      } else {
        sections[section][key] = value;
        parent = value.empty() ? key : "";
        parent_indent = indent;
      }
    }
  }
  return sections;
}

Result<Sections> read_sections(const ObjectStoreOptions& options, const std::string& path_variable,
                               std::string_view name) {
  const std::string home = variable(options, "HOME");
  std::string path = variable(options, path_variable);
  if (path.empty() && !home.empty()) {
    path = fmt::format("{}/.aws/{}", home, name);
  } else if (path.starts_with("~/")) {
    path = home + path.substr(1);
  }
  if (path.empty() || !path_exists(*options.files, path)) {
    return Sections();
  }
  const Result<std::string> text = read_file(*options.files, path);
  if (!text.ok()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("{}; correct it, or set {}", text.error().message(), path_variable));
  }
  return parse_sections(*text);
}

// Removes quotes and escapes as a shell does, and leaves one space between words.
std::string unquoted_heading(std::string_view heading) {
  std::string plain;
  char quote = 0;
  for (std::size_t i = 0; i < heading.size(); ++i) {
    const char c = heading[i];
    const char next = i + 1 < heading.size() ? heading[i + 1] : c;
    if (c == '\\' && (quote == 0 || (quote == '"' && (next == '"' || next == '\\')))) {
      plain += next;
      ++i;
    } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else if (quote != 0 || (c != ' ' && c != '\t')) {
      plain += c;
    } else if (next != ' ' && next != '\t') {
      plain += ' ';
    }
  }
  return plain;
}

// In the config file, [profile "my prod"] is the section `profile my prod`.
void add_unquoted_sections(Sections& config) {
  for (auto& [heading, fields] : Sections(config)) {
    config[unquoted_heading(heading)].merge(fields);
  }
}

}  // namespace

std::string variable(const ObjectStoreOptions& options, const std::string& name) {
  if (options.environment) {
    return options.environment(name).value_or("");
  }
  const char* value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): never changed
  return value != nullptr ? value : "";
}

std::string first_of(std::initializer_list<std::string> values) {
  const auto* found = std::ranges::find_if_not(values, &std::string::empty);
  return found == values.end() ? std::string() : *found;
}

Result<AwsProfile> AwsProfile::read(const ObjectStoreOptions& options,
                                    const std::string& requested) {
  AwsProfile profile{.name = first_of({requested, variable(options, "AWS_PROFILE"),
                                       variable(options, "AWS_DEFAULT_PROFILE"), "default"}),
                     .was_requested = !requested.empty()};
  WEIR_TRY_ASSIGN(Sections keys,
                  read_sections(options, "AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  WEIR_TRY_ASSIGN(Sections config, read_sections(options, "AWS_CONFIG_FILE", "config"));
  add_unquoted_sections(config);
  const std::string section = "profile " + profile.name;
  if (profile.name != "default" && !keys.contains(profile.name) && !config.contains(section)) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("the AWS profile \"{}\" is in neither the credentials file nor the "
                             "config file; check its name",
                             profile.name));
  }
  // merge() keeps the keys that are already there.
  profile.values = std::move(keys[profile.name]);
  profile.values.merge(config[section]);
  if (profile.name == "default") {
    profile.values.merge(config["default"]);
  }
  profile.values.merge(config["services " + profile.value("services")]);
  return profile;
}

std::string AwsProfile::value(const std::string& key) const {
  const auto found = values.find(key);
  return found == values.end() ? std::string() : found->second;
}

}  // namespace weir::log::s3

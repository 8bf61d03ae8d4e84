#pragma once

#include <weir/log/internal/log_survey.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <span>
#include <string>

namespace weir::report {

// The ways to reach one log. It borrows `backend` and `embedded`.
struct LogAccess {
  Backend* backend = nullptr;
  log::EmbeddedLog* embedded = nullptr;  // null if the log is in another process
  // Of a cluster, or of the holder of a directory. Empty if they are unknown.
  std::string bootstrap_servers = {};
  log::KafkaOptions kafka_options = {};
  std::string directory = {};        // the data directory, if there is one
  std::string state_directory = {};  // of applications

  Admin& admin() const { return backend->admin(); }
};

// The most complete survey that is possible. Never null.
std::unique_ptr<log::LogSurvey> open_survey(const LogAccess& access);

// What the reader of a report may know about.
struct Visibility {
  using Filter = std::function<bool(const std::string& name)>;
  Filter topic = [](const std::string&) { return true; };
  Filter group = [](const std::string&) { return true; };
  bool cluster = true;
  bool is_unrestricted = true;  // server messages, which can name any topic, may be shown
};

// A part of a list.
struct Page {
  std::size_t offset = 0;
  std::size_t limit = 100;

  template <class T>
  std::span<T> of(std::span<T> all) const {
    const std::size_t first = std::min(offset, all.size());
    return all.subspan(first, std::min(limit, all.size() - first));
  }
};

// The message of an error for a single row. It names no other topic.
std::string row_error(const Error& error);

// Adds to a sum that is unknown until it has a term. It saturates instead of overflowing.
void add_to(std::optional<std::int64_t>& sum, std::int64_t term);

}  // namespace weir::report

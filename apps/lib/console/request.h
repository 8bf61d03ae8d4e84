#pragma once

#include "apps/lib/console/caller.h"
#include "apps/lib/console/log_view.h"
#include "apps/lib/console/slots.h"

#include <weir/runtime/http_endpoint.h>

#include <nlohmann/json.hpp>

#include <atomic>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir {
class App;
class SessionProcessor;
}  // namespace weir

namespace weir::console {

struct RunResults;

using Json = nlohmann::ordered_json;

// An application that runs in this process. Exactly one of the pointers is set.
struct Application {
  std::string id;  // application.id, or the group of a session processor
  App* app = nullptr;
  SessionProcessor* processor = nullptr;
};

// What all requests of one console share.
struct Context {
  std::vector<Application> applications;
  Slots scans;
  Slots waits;
  std::atomic<bool> is_stopping = false;
  std::vector<std::string> app_addresses = {};  // of the status pages of other processes
  const RunResults* run = nullptr;
};

struct IntegerRange {
  std::int64_t min = 0;
  std::int64_t max = std::numeric_limits<std::int64_t>::max();
};

// One authenticated request. The functions that parse fail with kInvalidArgument, and their message
// names the parameter.
// Threading: confined to the handler's thread. Ownership: borrows all its arguments.
class Request {
 public:
  Request(const HttpRequest& http, const Json& body, const Caller& caller, const LogView& view,
          Context& context)
      : http_(http), body_(body), caller_(caller), view_(view), context_(context) {}

  const HttpRequest& http() const { return http_; }
  const Caller& caller() const { return caller_; }
  // Writable only if executes().
  const LogView& view() const { return view_; }
  Backend& backend() const { return *view_.backend; }
  Admin& admin() const { return view_.backend->admin(); }
  std::span<const Application> applications() const { return context_.applications; }
  const std::vector<std::string>& app_addresses() const { return context_.app_addresses; }
  // Null unless the console shows the results of a run.
  const RunResults* run() const { return context_.run; }

  // A parameter of the route's path, such as "topic", decoded.
  const std::string& path(const std::string& name) const { return http_.parameters.at(name); }

  // Query parameters. An absent one is nullopt, false, or the first of `choices`.
  std::optional<std::string> text(const std::string& name) const;
  Result<std::optional<std::int64_t>> integer(const std::string& name,
                                              IntegerRange range = {}) const;
  Result<bool> flag(const std::string& name) const;  // "true" or "false"
  Result<std::string> choice(const std::string& name,
                             std::initializer_list<std::string_view> choices) const;

  // The body of a POST, which is an object of at most 2 MiB. An empty object for a GET.
  const Json& body() const { return body_; }
  // Members of the body. An absent or null one is nullopt. An integer may be written as a string.
  Result<std::optional<std::string>> body_text(const std::string& name) const;
  Result<std::optional<std::int64_t>> body_integer(const std::string& name,
                                                   IntegerRange range = {}) const;
  // Fails if the body has a member other than these and "execute".
  Status check_body_members(std::initializer_list<std::string_view> known) const;

  // Whether this request may write. If so, writes are enabled, and the console logs it.
  bool executes() const { return executes_; }
  void set_executes() { executes_ = true; }
  // Adds what was changed, such as "3 records to orders", to that log line. No record contents.
  void describe_write(std::string description) { write_description_ = std::move(description); }
  const std::string& write_description() const { return write_description_; }

  // Hold the slot while reading records or iterating over a store. Waits briefly for a free one.
  // Errors: kExhausted (429), kClosed.
  Result<Slots::Slot> begin_scan() const { return context_.scans.acquire(context_.is_stopping); }
  // Hold this one instead during a long poll. Errors: kExhausted (429).
  Result<Slots::Slot> begin_wait() const { return context_.waits.acquire(context_.is_stopping); }
  // Scans and long polls check this at least every 100 ms, and return once it is true.
  bool is_stopping() const { return context_.is_stopping; }

 private:
  const HttpRequest& http_;
  const Json& body_;
  const Caller& caller_;
  const LogView& view_;
  Context& context_;
  bool executes_ = false;
  std::string write_description_;
};

}  // namespace weir::console

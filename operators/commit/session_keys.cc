#include "operators/commit/session_keys.h"

#include <weir/operators/session_status.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// Keys start with the length of the session, so only sessions of equal length are stored in order.
struct LengthRun {
  std::string prefix;
  std::size_t length = 0;

  // Includes every key of `sessions`, and possibly those of one more session at each end.
  state::KeyRange keys_of(const state::KeyRange& sessions) const {
    state::KeyRange keys =
        state::KeyRange::with_prefix(prefix + sessions.to.value_or("").substr(0, length));
    if (sessions.to.has_value() && sessions.to->size() <= length) {
      keys.to = prefix + *sessions.to;
    }
    keys.from = prefix + sessions.from.substr(0, length);
    keys.reverse = sessions.reverse;
    return keys;
  }
};

Result<LengthRun> run_of(ByteView key) {
  ByteView rest = key;
  const Result<NullableBytes> session = take_element(rest);
  if (!session.ok()) {
    return Error(session.error()).with_context("key in the state of sessions");
  }
  return LengthRun{std::string(key.substr(0, key.size() - rest.size() - session->size())),
                   session->size()};
}

// Appends at least the first `limit` matching rows of the run, if it has that many.
Status read_run(const StorePageReader& read, const LengthRun& run, ByteView name,
                const state::KeyRange& sessions, std::size_t limit, StorePage& page) {
  const std::size_t before = page.size();
  state::KeyRange keys = run.keys_of(sessions);
  for (bool has_more = true; has_more && !keys.empty() && page.size() - before < limit;) {
    WEIR_TRY_ASSIGN(StorePage rows, read(keys, limit));
    has_more = rows.size() == limit;
    for (ReadOnlyByteStore::Row& row : rows) {
      keys.resume_after(row.key);
      std::string session = row.key.substr(run.prefix.size(), run.length);
      if (session >= sessions.from && (!sessions.to.has_value() || session < *sessions.to) &&
          row.key == session_key(ByteView(session), SessionKeyKind::kValue, name)) {
        page.push_back({std::move(session), std::move(row.value), row.timestamp});
      }
    }
  }
  return {};
}

}  // namespace

std::string session_key(NullableBytes session, SessionKeyKind kind, ByteView name) {
  std::string key;
  key.reserve(session.size() + name.size() + 2);
  std::uint64_t size = session.is_null() ? 0 : session.size() + 1;
  for (; size >= 0x80U; size >>= 7U) {
    key.push_back(static_cast<char>(size | 0x80U));
  }
  key.push_back(static_cast<char>(size));
  key.append(session.view_or_empty());
  key.push_back(static_cast<char>(kind));
  key.append(name);
  return key;
}

std::string quarantine_prefix(QuarantineKeyKind kind) {
  return {'\0', static_cast<char>(kind)};
}

std::string quarantine_key(QuarantineKeyKind kind, NullableBytes session) {
  std::string key = quarantine_prefix(kind);
  append_element(session, key);
  return key;
}

bool is_quarantine_key(ByteView key) {
  return key.size() > 2 && key[0] == '\0' && ByteView("fhqr").find(key[1]) != ByteView::npos;
}

std::string session_store_name(std::string_view owner, std::string_view changelog) {
  return std::string(changelog.substr(0, changelog.rfind('-')).substr(owner.size() + 1));
}

std::string session_directory_path(const std::string& state_dir, const std::string& group, int n) {
  return join_path(join_path(state_dir, state_folder_of(group)), "processor-" + std::to_string(n));
}

Result<StorePage> read_session_page(const StorePageReader& read, ByteView name,
                                    state::KeyRange sessions, std::size_t limit) {
  StorePage page;
  std::optional<std::string> next_run = "\x01";
  while (next_run.has_value() && limit > 0) {
    WEIR_TRY_ASSIGN(const StorePage first, read({.from = *next_run}, 1));
    if (first.empty()) {
      break;
    }
    WEIR_TRY_ASSIGN(const LengthRun run, run_of(first.front().key));
    next_run = state::KeyRange::with_prefix(run.prefix).to;
    WEIR_TRY(read_run(read, run, name, sessions, limit, page));
    std::ranges::sort(page, [&](const auto& a, const auto& b) {
      return sessions.reverse ? b.key < a.key : a.key < b.key;
    });
    if (page.size() >= limit) {
      page.resize(limit);
      // The remaining runs matter only up to the last row of the page.
      (sessions.reverse ? sessions.from : sessions.to.emplace()) = page.back().key;
    }
  }
  return page;
}

}  // namespace weir::internal

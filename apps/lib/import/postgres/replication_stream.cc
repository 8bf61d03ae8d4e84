#include "apps/lib/import/postgres/replication_stream.h"

#include "apps/lib/import/postgres/slot.h"

#include <weir/runtime/endian.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::importing {
namespace {

using MessageKind = StreamMessage::Kind;

// After a read beyond the end, it returns zeros and is_short() is true.
class MessageReader {
 public:
  explicit MessageReader(std::string_view bytes) : rest_(bytes) {}

  bool is_short() const { return is_short_; }
  std::string_view bytes(std::size_t count) {
    is_short_ = is_short_ || count > rest_.size();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  template <class T>
  T number() {
    const std::string_view taken = bytes(sizeof(T));
    return is_short_ ? T{0} : load_be<T>(taken.data());
  }
  char tag() { return static_cast<char>(number<std::uint8_t>()); }
  std::string_view text() {
    const std::string_view taken = bytes(rest_.find('\0'));
    bytes(1);
    return taken;
  }

 private:
  std::string_view rest_;
  bool is_short_ = false;
};

// An unchanged TOAST value is taken from `old_row`, which only REPLICA IDENTITY FULL fills.
void read_tuple(MessageReader& in, SourceRow& row, StreamMessage& message) {
  row.assign(in.number<std::uint16_t>(), std::nullopt);
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (const char kind = in.tag(); kind == 't') {
      row[i] = in.bytes(in.number<std::uint32_t>());
    } else if (kind != 'n') {
      row[i] = i < message.old_row.size() ? message.old_row[i] : std::nullopt;
      message.lacks_values = message.lacks_values || !row[i];
    }
  }
}

void read_change(MessageReader& in, StreamMessage& message) {
  message.table = in.number<std::uint32_t>();
  message.old_row.clear();
  message.lacks_values = false;
  if (in.tag() != 'N') {
    read_tuple(in, message.old_row, message);
    if (message.kind == MessageKind::kDelete) {
      return;
    }
    in.tag();
  }
  read_tuple(in, message.row, message);
}

void read_relation(MessageReader& in, StreamMessage& message) {
  message.table = in.number<std::uint32_t>();
  in.text();  // the schema
  in.text();  // the name
  in.tag();   // the replica identity
  message.columns.resize(in.number<std::uint16_t>());
  message.identity.clear();
  for (SourceColumn& column : message.columns) {
    const bool is_in_identity = in.tag() != 0;
    column.name = in.text();
    if (is_in_identity) {
      message.identity.push_back(column.name);
    }
    column.type = in.number<std::uint32_t>();
    in.number<std::uint32_t>();  // the type's modifier
  }
}

// Leaves the fields alone for the kinds that do not matter, such as types and origins.
void read_message(MessageReader& in, StreamMessage& message) {
  constexpr std::size_t kWalHeaderBytes = 24;
  message.kind = MessageKind{in.tag()};
  if (message.kind == MessageKind::kKeepalive) {
    message.lsn = in.number<Lsn>();
    in.number<std::int64_t>();  // the server's time
    message.wants_reply = in.tag() != 0;
    return;
  }
  in.bytes(kWalHeaderBytes);
  message.kind = MessageKind{in.tag()};
  switch (message.kind) {
    case MessageKind::kBegin:
      message.lsn = in.number<Lsn>();
      message.time = in.number<std::int64_t>();
      message.xid = in.number<std::uint32_t>();
      break;
    case MessageKind::kCommit:
      in.bytes(1 + sizeof(Lsn));
      message.lsn = in.number<Lsn>();
      break;
    case MessageKind::kRelation:
      read_relation(in, message);
      break;
    case MessageKind::kInsert:
    case MessageKind::kUpdate:
    case MessageKind::kDelete:
      read_change(in, message);
      break;
    case MessageKind::kTruncate: {
      const auto count = in.number<std::uint32_t>();
      in.tag();  // CASCADE and RESTART IDENTITY
      for (message.tables.clear(); message.tables.size() < count && !in.is_short();) {
        message.tables.push_back(in.number<std::uint32_t>());
      }
      break;
    }
    case MessageKind::kMessage:
      in.bytes(1 + sizeof(Lsn));
      in.text();  // the prefix
      message.content = in.bytes(in.number<std::uint32_t>());
      break;
    default:
      break;
  }
}

}  // namespace

Status ReplicationStream::start(const std::string& slot, const std::string& publication, Lsn from) {
  return replication_.execute(
      fmt::format("START_REPLICATION SLOT {} LOGICAL {} (proto_version '1', messages 'true', "
                  "publication_names {})",
                  exporting::quote_identifier(slot), lsn_text(from),
                  quote_literal(exporting::quote_identifier(publication))));
}

Result<const StreamMessage*> ReplicationStream::next(Duration wait) {
  const Result<std::optional<std::string_view>> data = replication_.read_copy(wait);
  if (!data.ok()) {
    return is_retriable(data.error().code()) ? data.error() : discontinuity(data.error().message());
  }
  if (!*data) {
    return static_cast<const StreamMessage*>(nullptr);
  }
  if ((*data)->empty()) {
    return Error(Errc::kUnavailable,
                 "PostgreSQL has ended the replication, as it does when it stops");
  }
  has_heard_ = true;
  MessageReader in(**data);
  read_message(in, message_);
  if (in.is_short()) {
    return Error(Errc::kUnsupported,
                 fmt::format("PostgreSQL sent a replication message of type '{}' that is too "
                             "short; connect to the server itself, without a proxy",
                             static_cast<char>(message_.kind)));
  }
  return &message_;
}

Status ReplicationStream::confirm(Lsn lsn) {
  confirmed_ = lsn;
  return send_status(false);
}

// A silence counts only from the first request that it leaves unanswered.
Status ReplicationStream::keep_alive(MonotonicTime now) {
  if (now < status_due_) {
    return {};
  }
  status_due_ = now + std::min<Duration>(std::chrono::seconds(10), timeout_ / 4);
  heard_at_ = std::exchange(has_heard_, false) ? now : heard_at_;
  if (now - heard_at_ >= timeout_) {
    return Error(Errc::kTimedOut,
                 fmt::format("PostgreSQL has sent nothing for {} s; check the server and the "
                             "network, or raise --timeout",
                             timeout_ / std::chrono::seconds(1)));
  }
  return send_status(true);
}

// The first message moves the slot. The second withdraws the flushed position, so that no commit
// waits for this connection instead of another synchronous standby.
Status ReplicationStream::send_status(bool wants_reply) {
  const auto send = [this](Lsn flushed, char reply) {
    std::array<char, 34> status{'r'};  // the time stays zero
    char* at = status.data() + 1;
    for (const Lsn lsn : {confirmed_, flushed, confirmed_}) {  // written, flushed and applied
      at = store_be(at, lsn);
    }
    status.back() = reply;
    return replication_.copy({status.data(), status.size()});
  };
  WEIR_TRY(send(confirmed_, 0));
  return send(0, wants_reply ? 1 : 0);
}

void ReplicationStream::stop() {
  replication_.leave_copy(std::chrono::seconds(1));
}

}  // namespace weir::importing

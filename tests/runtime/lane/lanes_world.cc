#include "tests/runtime/lane/lanes_world.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace weir::internal {

namespace {

// What a block's records point to.
struct BlockBytes {
  std::deque<std::string> sessions;
  std::deque<std::uint64_t> numbers;
};

}  // namespace

RecordBlock make_block(const TestLog& log, Offset position, std::size_t records_max) {
  RecordBlock block;
  const auto bytes = std::make_shared<BlockBytes>();
  auto next = std::lower_bound(
      log.records.begin(), log.records.end(), position,
      [](const TestRecord& record, Offset offset) { return record.offset < offset; });
  for (; next != log.records.end() && block.records.size() < records_max; ++next) {
    bytes->sessions.push_back(next->session);
    bytes->numbers.push_back(next->number);
    RecordView record;
    if (!next->session.empty()) {
      record.key = ByteView(bytes->sessions.back());
    }
    record.value = ByteView(reinterpret_cast<const char*>(&bytes->numbers.back()), 8);
    record.offset = next->offset;
    record.timestamp = next->offset.value();
    block.records.push_back(record);
  }
  block.next_offset = next == log.records.end() ? log.end : block.records.back().offset.next();
  block.high_watermark = block.last_stable_offset = log.end;
  block.leader_epoch = LeaderEpoch(1);
  block.owner = bytes;
  return block;
}

RecordBlock make_block(const TestLog& log, const std::vector<Offset>& offsets) {
  TestLog some;
  for (const TestRecord& record : log.records) {
    if (std::binary_search(offsets.begin(), offsets.end(), record.offset)) {
      some.records.push_back(record);
    }
  }
  some.end = log.end;
  return make_block(some, Offset(0), some.records.size());
}

std::uint64_t number_of(const RecordView& record) {
  std::uint64_t number = 0;
  std::memcpy(&number, record.value.view().data(), sizeof(number));
  return number;
}

std::string name_of(const Attempt& attempt) {
  return std::string(attempt.session.view_or_empty()) + "/" +
         std::to_string(number_of(*attempt.record));
}

Engine::Engine(const DispatchOptions& dispatch, const LaneOptions& lanes, std::uint64_t seed)
    : dispatcher(dispatch), shard(lanes, seed) {}

void Engine::take_messages() {
  dispatcher.run_suspects(now);
  for (ShardMessage& message : dispatcher.messages()) {
    to_shard.push_back(std::move(message));
  }
}

bool Engine::move_message() {
  if (to_shard.empty()) {
    return false;
  }
  shard.apply(to_shard.front(), now);
  to_shard.pop_front();
  return true;
}

void Engine::take_report() {
  shard.report_suspects();
  if (!shard.report().empty()) {
    to_dispatcher.push_back(std::exchange(shard.report(), {}));
  }
  for (DeadLetter& letter : std::exchange(shard.letters(), {})) {
    letters.push_back(std::move(letter));
  }
  shard.cancels().clear();
}

bool Engine::move_report() {
  if (to_dispatcher.empty()) {
    return false;
  }
  dispatcher.take(to_dispatcher.front(), now);
  to_dispatcher.pop_front();
  return true;
}

void Engine::settle() {
  for (bool has_moved = true; has_moved;) {
    has_moved = false;
    take_messages();
    while (move_message()) {
      has_moved = true;
    }
    take_report();
    while (move_report()) {
      has_moved = true;
    }
  }
}

void Engine::answer_letters(bool ok) {
  take_report();
  for (const DeadLetter& letter : std::exchange(letters, {})) {
    shard.letter_done(letter.id, ok, now);
  }
}

void Engine::advance(Duration by) {
  now += by;
  shard.advance(now);
}

void LanesTest::assign() {
  engine.dispatcher.assign(0, committed, 1, log.end);
  position = committed.offset;
  engine.settle();
}

void LanesTest::fetch(std::size_t block_records) {
  while (position < log.end) {
    RecordBlock block = make_block(log, position, block_records);
    position = block.next_offset;
    engine.dispatcher.offer(0, std::move(block), {}, engine.now);
    engine.settle();
  }
}

void LanesTest::feed(const std::vector<std::string>& sessions) {
  for (const std::string& session : sessions) {
    const auto found = std::find(sessions_.begin(), sessions_.end(), session);
    const auto index = static_cast<std::size_t>(found - sessions_.begin());
    if (found == sessions_.end()) {
      sessions_.push_back(session);
      numbers_.push_back(0);
    }
    log.add(session, ++numbers_[index]);
  }
  fetch();
}

void LanesTest::refill(const std::vector<Offset>& lost) {
  while (const std::optional<Refill> refill = engine.dispatcher.next_refill()) {
    std::vector<Offset> there;
    std::set_difference(refill->offsets.begin(), refill->offsets.end(), lost.begin(), lost.end(),
                        std::back_inserter(there));
    engine.dispatcher.refill(*refill, make_block(log, there), {}, engine.now);
    engine.settle();
  }
}

std::optional<Attempt> LanesTest::start() {
  Attempt attempt;
  bool has_started = engine.start(attempt);
  if (!has_started && !engine.shard.report().suspects.empty()) {
    engine.settle();  // for their turn
    has_started = engine.start(attempt);
  }
  return has_started ? std::optional(attempt) : std::nullopt;
}

std::vector<std::string> LanesTest::run_all() {
  std::vector<std::string> names;
  while (const std::optional<Attempt> attempt = start()) {
    names.push_back(name_of(*attempt));
    finish(*attempt, Outcome::ok());
  }
  return names;
}

void LanesTest::commit() {
  for (const PartitionCommit& commit : engine.dispatcher.begin_commit(engine.now)) {
    committed = commit.offset;
  }
  engine.dispatcher.finish_commit(CommitResult::kOk);
}

}  // namespace weir::internal

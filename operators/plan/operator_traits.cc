#include <weir/operators/internal/operator_traits.h>

#include <cstdlib>

namespace weir::internal {
namespace {

enum TraitFlag : std::uint8_t {
  kNoFlags = 0,
  kKeys = 1,
  kTimes = 2,
  kInspects = 4,
  kEvents = 8,
  kDeadline = 16,
  kTask = 32,
  kCache = 64,
};

Traits make_traits(int flags, OrderUse order, TimeUse time = TimeUse::kNone) {
  const auto has = [flags](TraitFlag flag) { return (static_cast<unsigned>(flags) & flag) != 0; };
  return {.changes_keys = has(kKeys),
          .changes_times = has(kTimes),
          .inspects_records = has(kInspects),
          .takes_events = has(kEvents),
          .has_deadline = has(kDeadline),
          .depends_on_task = has(kTask),
          .caches_updates = has(kCache),
          .order = order,
          .time = time};
}

}  // namespace

#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"
Traits traits_of(Operator kind) {
  using enum Operator;
  switch (kind) {
    case kSource:
    case kSink:
    case kPass:
    case kMapValues:
    case kForEach:
    case kTopFilter:
    case kToStream:
    case kGlobalLookup:
      return make_traits(kNoFlags, OrderUse::kNone);
    case kMapTable:
      return make_traits(kCache, OrderUse::kNone);
    case kMerge:
    case kCogroupMerge:
    case kPartitionClaim:
      return make_traits(kTask, OrderUse::kNone);
    case kFilter:
    case kFlatMapValues:
      return make_traits(kInspects, OrderUse::kNone);
    case kSelectKey:
    case kMap:
    case kRegroup:
      return make_traits(kKeys, OrderUse::kNone);
    case kFlatMap:
      return make_traits(kKeys + kInspects, OrderUse::kNone);
    case kKeyedFunction:
      return make_traits(kKeys + kTimes + kInspects, OrderUse::kAlways);
    case kProcessor:
      return make_traits(kKeys + kTimes + kInspects + kTask, OrderUse::kAlways);
    case kLanes:  // a task before them orders their input
      return make_traits(kKeys + kTimes + kInspects + kTask, OrderUse::kNone);
    case kLaneClock:
    case kRateLimit:
      return make_traits(kTask, OrderUse::kAlways);
    case kJoinStep:
      return make_traits(kNoFlags, OrderUse::kIfStateful);
    case kTable:
    case kTableAggregate:
      return make_traits(kCache, OrderUse::kIfStateful);
    case kDistinct:
      return make_traits(kInspects, OrderUse::kAlways, TimeUse::kMeasures);
    case kRolling:
      return make_traits(kEvents + kInspects, OrderUse::kAlways);
    case kAggregate:
      return make_traits(kEvents + kCache, OrderUse::kAlways);
    case kLimitedAggregate:
      return make_traits(kEvents + kTask, OrderUse::kAlways);
    case kWindow:
      return make_traits(kEvents + kDeadline + kCache, OrderUse::kAlways);
    case kFinalSuppress:
      return make_traits(kDeadline, OrderUse::kAlways);
    case kExpiry:
      return make_traits(kTask, OrderUse::kAlways, TimeUse::kMeasures);
    case kTimeOrder:
    case kAsofJoin:
      return make_traits(kInspects + kDeadline + kTask, OrderUse::kAlways, TimeUse::kSorts);
    case kStreamJoin:
    case kValidityJoin:
      return make_traits(kEvents + kDeadline + kTask, OrderUse::kAlways, TimeUse::kMeasures);
    case kTableLookup:
      return make_traits(kDeadline + kTask, OrderUse::kAlways);
    case kTableJoin:
    case kForeignKeyJoin:
      return make_traits(kDeadline + kTask + kCache, OrderUse::kAlways);
  }
  std::abort();
}
#pragma GCC diagnostic pop

}  // namespace weir::internal

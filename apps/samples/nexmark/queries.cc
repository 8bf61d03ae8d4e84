#include "apps/samples/nexmark/queries.h"

#include "apps/samples/nexmark/events.h"

namespace weir::nexmark {

std::span<const Query> all_queries() {
  static const std::vector<Query> queries{
      {"q0", q0, {kBids}, "Copy the bids"},
      {"q1", q1, {kBids}, "Convert prices to euros"},
      {"q2", q2, {kBids}, "Select the bids of some auctions"},
      {"q3", q3, {kAuctions, kPersons}, "Sellers of one category in three states"},
      {"q4", q4, {kBids, kAuctions}, "Average winning price of each category"},
      {"q5", q5, {kBids}, "Auctions with the most bids in the last 10 seconds"},
      {"q6", q6, {kBids, kAuctions}, "Average price of each seller's last ten sales"},
      {"q7", q7, {kBids}, "Highest bids of every 10 seconds"},
      {"q8", q8, {kAuctions, kPersons}, "Persons who register and sell in the same 10 seconds"},
      {"q9", q9, {kBids, kAuctions}, "Winning bid of each auction"},
      {"q10", q10, {kBids}, "Label the bids with their day and minute"},
      {"q11", q11, {kBids}, "Bids in each session of a bidder"},
      {"q12", q12, {kBids}, "Bids of each bidder in 10 seconds of processing time"},
      {"q13", q13, {kBids}, "Join the bids with a side input"},
      {"q14", q14, {kBids}, "Compute columns for the bids in a price range"},
      {"q15", q15, {kBids}, "Bids, distinct bidders and distinct auctions of each day"},
      {"q16", q16, {kBids}, "The same for each channel and day"},
      {"q17", q17, {kBids}, "Price statistics of each auction and day"},
      {"q18", q18, {kBids}, "Last bid of each bidder in each auction"},
      {"q19", q19, {kBids}, "Ten highest bids of each auction"},
      {"q20", q20, {kBids, kAuctions}, "Join the bids of one category with their auctions"},
      {"q21", q21, {kBids}, "Find the channel id of each bid"},
      {"q22", q22, {kBids}, "Split the URL of each bid"},
      {"counts", count_bids, {kBids}, "Bids of each auction in 10 seconds, without tuning"},
      {"counts-nlohmann",
       count_nlohmann_bids,
       {kBids},
       "The same with nlohmann-json's conversions"}};
  return queries;
}

}  // namespace weir::nexmark

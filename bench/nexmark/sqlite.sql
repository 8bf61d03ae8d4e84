-- The expected result of each query. Times are milliseconds since 1970; rowid is the order of arrival.
CREATE TABLE person (id INTEGER PRIMARY KEY, name, email_address, credit_card, city, state, date_time, extra);
CREATE TABLE auction (
  id INTEGER PRIMARY KEY, item_name, description, initial_bid, reserve, date_time, expires, seller, category, extra);
CREATE TABLE bid (auction INTEGER, bidder, price, channel, url, date_time, extra);
CREATE TABLE side_input (id INTEGER PRIMARY KEY, value);

CREATE VIEW winning_bid AS
SELECT * FROM (
  SELECT a.id, b.rowid AS bid, b.price,
         row_number() OVER (PARTITION BY a.id ORDER BY b.price DESC, b.date_time) AS place
  FROM bid b JOIN auction a ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires)
WHERE place = 1;

CREATE VIEW ranked_bid AS
SELECT *, date(date_time / 1000, 'unixepoch') AS day, 1 + (price >= 10000) + (price >= 1000000) AS rank FROM bid;

-- q0
SELECT auction, bidder, price, date_time, extra FROM bid;

-- q1
SELECT auction, bidder, price * 908 / 1000.0 AS price, date_time, extra FROM bid;

-- q2
SELECT auction, price FROM bid WHERE auction % 123 = 0;

-- q3
SELECT name, city, state, a.id FROM auction a JOIN person p ON p.id = seller
WHERE category = 10 AND state IN ('CA', 'ID', 'OR');

-- q4
SELECT category, sum(price) / count(*) AS average FROM winning_bid JOIN auction USING (id) GROUP BY category;

-- q5
WITH pane AS (SELECT auction, date_time / 2000 * 2000 AS start, count(*) AS bids FROM bid GROUP BY 1, 2),
     shift(ms) AS (VALUES (0), (2000), (4000), (6000), (8000)),
     hop AS (SELECT auction, start - ms AS window_start, sum(bids) AS bids FROM pane, shift GROUP BY 1, 2)
SELECT auction, bids, window_start
FROM (SELECT *, rank() OVER (PARTITION BY window_start ORDER BY bids DESC) AS place FROM hop) WHERE place = 1;

-- q6
SELECT seller, sum(price) / count(*) AS average FROM (
  SELECT seller, price, row_number() OVER (PARTITION BY seller ORDER BY expires DESC, id DESC) AS age
  FROM winning_bid JOIN auction USING (id))
WHERE age <= 10 GROUP BY seller;

-- q7
SELECT auction, bidder, price, date_time, extra FROM bid
WHERE (date_time / 10000, price) IN (SELECT date_time / 10000, max(price) FROM bid GROUP BY 1);

-- q8
SELECT DISTINCT p.id, name, p.date_time / 10000 * 10000 AS window_start
FROM auction a JOIN person p ON p.id = seller AND p.date_time / 10000 = a.date_time / 10000;

-- q9
SELECT a.*, b.auction, b.bidder, b.price, b.date_time AS bid_date_time, b.extra AS bid_extra
FROM winning_bid w JOIN auction a USING (id) JOIN bid b ON b.rowid = w.bid;

-- q10
SELECT auction, bidder, price, date_time, extra, date(date_time / 1000, 'unixepoch') AS day,
       strftime('%H:%M', date_time / 1000, 'unixepoch') AS minute
FROM bid;

-- q11
WITH marked AS (
       SELECT bidder, date_time,
              coalesce(date_time - lag(date_time) OVER (PARTITION BY bidder ORDER BY date_time) > 10000, 1) AS opens
       FROM bid),
     numbered AS (SELECT *, sum(opens) OVER (PARTITION BY bidder ORDER BY date_time) AS session FROM marked)
SELECT bidder, count(*) AS bids, min(date_time) AS window_start, max(date_time) + 10000 AS window_end
FROM numbered GROUP BY bidder, session;

-- q12
SELECT bidder, count(*) AS bids FROM bid GROUP BY bidder;

-- q13
SELECT auction, bidder, price, date_time, value FROM bid JOIN side_input ON id = auction % 10000;

-- q14
SELECT auction, bidder, euros AS price,
       CASE WHEN hour BETWEEN 8 AND 18 THEN 'dayTime' WHEN hour IN (7, 19) THEN 'otherTime' ELSE 'nightTime' END
         AS time_of_day,
       date_time, extra, length(extra) - length(replace(extra, 'c', '')) AS c_count
FROM (SELECT *, price * 908 / 1000.0 AS euros, date_time / 3600000 % 24 AS hour FROM bid)
WHERE euros > 1000000 AND euros < 50000000;

-- q15
SELECT day, count(*) AS total_bids,
       count(*) FILTER (WHERE rank = 1) AS rank1_bids,
       count(*) FILTER (WHERE rank = 2) AS rank2_bids,
       count(*) FILTER (WHERE rank = 3) AS rank3_bids,
       count(DISTINCT bidder) AS total_bidders,
       count(DISTINCT bidder) FILTER (WHERE rank = 1) AS rank1_bidders,
       count(DISTINCT bidder) FILTER (WHERE rank = 2) AS rank2_bidders,
       count(DISTINCT bidder) FILTER (WHERE rank = 3) AS rank3_bidders,
       count(DISTINCT auction) AS total_auctions,
       count(DISTINCT auction) FILTER (WHERE rank = 1) AS rank1_auctions,
       count(DISTINCT auction) FILTER (WHERE rank = 2) AS rank2_auctions,
       count(DISTINCT auction) FILTER (WHERE rank = 3) AS rank3_auctions
FROM ranked_bid GROUP BY day;

-- q16
SELECT channel, day, max(strftime('%H:%M', date_time / 1000, 'unixepoch')) AS minute,
       count(*) AS total_bids,
       count(*) FILTER (WHERE rank = 1) AS rank1_bids,
       count(*) FILTER (WHERE rank = 2) AS rank2_bids,
       count(*) FILTER (WHERE rank = 3) AS rank3_bids,
       count(DISTINCT bidder) AS total_bidders,
       count(DISTINCT bidder) FILTER (WHERE rank = 1) AS rank1_bidders,
       count(DISTINCT bidder) FILTER (WHERE rank = 2) AS rank2_bidders,
       count(DISTINCT bidder) FILTER (WHERE rank = 3) AS rank3_bidders,
       count(DISTINCT auction) AS total_auctions,
       count(DISTINCT auction) FILTER (WHERE rank = 1) AS rank1_auctions,
       count(DISTINCT auction) FILTER (WHERE rank = 2) AS rank2_auctions,
       count(DISTINCT auction) FILTER (WHERE rank = 3) AS rank3_auctions
FROM ranked_bid GROUP BY channel, day;

-- q17
SELECT auction, day, count(*) AS total_bids,
       sum(rank = 1) AS rank1_bids, sum(rank = 2) AS rank2_bids, sum(rank = 3) AS rank3_bids,
       min(price) AS min_price, max(price) AS max_price, sum(price) / count(*) AS avg_price, sum(price) AS sum_price
FROM ranked_bid GROUP BY auction, day;

-- q18
SELECT * FROM bid WHERE rowid IN (
  SELECT id FROM (
    SELECT rowid AS id, row_number() OVER (PARTITION BY bidder, auction ORDER BY date_time DESC, rowid DESC) AS place
    FROM bid)
  WHERE place = 1);

-- q19
SELECT bid.*, place FROM (
  SELECT rowid AS id, row_number() OVER (PARTITION BY auction ORDER BY price DESC, date_time) AS place FROM bid)
JOIN bid ON bid.rowid = id WHERE place <= 10;

-- q20
SELECT auction, bidder, price, channel, url, b.date_time AS bid_date_time, b.extra AS bid_extra, a.*
FROM bid b JOIN auction a ON id = auction WHERE category = 10;

-- q21
SELECT * FROM (
  SELECT auction, bidder, price, channel,
         CASE lower(channel) WHEN 'apple' THEN '0' WHEN 'google' THEN '1' WHEN 'facebook' THEN '2' WHEN 'baidu' THEN '3'
           ELSE regexp_group(url, '(?:^|&)channel_id=([^&]*)') END AS channel_id
  FROM bid)
WHERE channel_id IS NOT NULL;

-- q22
SELECT auction, bidder, price, channel,
       split_part(url, '/', 3) AS dir1, split_part(url, '/', 4) AS dir2, split_part(url, '/', 5) AS dir3
FROM bid;

-- counts
SELECT auction, count(*) AS bids, date_time / 10000 * 10000 AS window_start FROM bid GROUP BY 1, 3;

DROP TABLE IF EXISTS orders;
CREATE TABLE orders (id text PRIMARY KEY, total numeric, status text);

-- on: order-placed
INSERT INTO orders VALUES (@$key, @total, 'open') ON CONFLICT DO NOTHING;

-- on: order-paid
UPDATE orders SET status = 'paid' WHERE id = @$key;

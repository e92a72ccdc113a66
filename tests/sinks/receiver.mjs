// Prints the stream and number of each event that a webhook brings: node receiver.mjs PORT

import { writeSync } from "node:fs";
import { createServer } from "node:http";

createServer((request, response) => request.resume().on("end", () => {
  writeSync(1, `${request.headers["esdb-record-stream-id"]} ${request.headers["esdb-record-stream-revision"]}\n`);
  response.end();
})).listen(Number(process.argv[2]), "127.0.0.1");

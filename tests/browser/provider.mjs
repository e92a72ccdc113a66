// An OpenID provider for the tests; see support/oidc.py.
//
//   node provider.mjs URL NODE_URL...
//
// Each line of input names an algorithm, and a new key of it signs from then on.  Anybody can sign in, with any
// password; "boss" has the role "$admins", and all others have "sales".

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import Provider from "oidc-provider";

const [url, ...nodes] = process.argv.slice(2);
const RSA = ["rsa", { modulusLength: 2048 }];
const KINDS = { RS256: RSA, PS256: RSA, ES256: ["ec", { namedCurve: "P-256" }], EdDSA: ["ed25519"] };

const ui = { grant_types: ["authorization_code", "refresh_token"], redirect_uris: nodes.map((node) => `${node}/oauth/callback`) };
const confidential = { client_secret: "secret", token_endpoint_auth_method: "client_secret_post" };
const clients = [
  { client_id: "shop", ...confidential, grant_types: ["client_credentials"], response_types: [], redirect_uris: [] },
  { client_id: "rill-ui", ...ui, token_endpoint_auth_method: "none" },
  { client_id: "kurrentdb", ...ui, ...confidential },
];
const rolesOf = (login) => ({ roles: [login === "boss" ? "$admins" : "sales"] });

function configure(keys) {
  const [{ alg, kid }] = keys;
  return new Provider(url, {
    clients, jwks: { keys }, cookies: { keys: ["for tests"] },
    claims: { openid: ["sub"], profile: ["roles"] },
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...rolesOf(sub) }) }),
    extraTokenClaims: (_, token) => rolesOf(token.accountId),
    issueRefreshToken: () => true,
    pkce: { required: () => true },
    features: {
      clientCredentials: { enabled: true },
      resourceIndicators: {
        defaultResource: () => "urn:rill", useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: "profile", audience: "rill", accessTokenFormat: "jwt", jwt: { sign: { alg, kid } } }),
      },
    },
  }).callback();
}

const keys = [];
let serve;
const server = createServer((request, response) => serve(request, response));
await once(server.listen(Number(new URL(url).port), "127.0.0.1"), "listening");
for await (const alg of createInterface({ input: process.stdin })) {
  const key = generateKeyPairSync(KINDS[alg][0], { ...KINDS[alg][1], privateKeyEncoding: { format: "jwk" } }).privateKey;
  keys.unshift({ ...key, alg, kid: `key-${keys.length}`, use: "sig" });
  serve = configure(keys);
  console.log("ready");
}
process.exit();

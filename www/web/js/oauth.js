// Signing in at an identity provider: the code flow with PKCE.

import { BASE, beginSession, json, redeem } from "./api.js";

/** @typedef {{ name: string, issuer?: string, authorization_endpoint: string, client_id: string, scope: string }} Provider */

const FLOW_KEY = "rill.flow";
const REDIRECT_URI = `${location.origin}${BASE}/oauth/callback`;

/** @returns {Promise<{ passwords: boolean, providers: Provider[] }>} */
export function listProviders() {
  return json("/oauth/providers").catch(() => ({ passwords: true, providers: [] }));
}

/** Leaves for the provider's page. @param {Provider} provider */
export async function startFlow({ name, issuer, authorization_endpoint: endpoint, client_id, scope }) {
  if (!/^https?:\/\//.test(endpoint)) throw new Error(`The node has not reached ${name} yet. Its log says why.`);
  const { code_verifier, code_challenge, code_challenge_correlation_id: state } = await json("/oauth/codechallenge");
  const url = new URL(endpoint);
  const query = { response_type: "code", client_id, scope, redirect_uri: REDIRECT_URI, state, code_challenge, code_challenge_method: "S256" };
  for (const [key, value] of Object.entries(query)) url.searchParams.set(key, value);
  sessionStorage.setItem(FLOW_KEY, JSON.stringify({ name, issuer, state, code_verifier }));
  location.assign(url);
}

/** Signs in with what the provider has sent back. @param {URLSearchParams} query */
export async function finishFlow(query) {
  const { name, issuer, state, code_verifier } = JSON.parse(sessionStorage.getItem(FLOW_KEY) ?? "{}");
  sessionStorage.removeItem(FLOW_KEY);
  if (state !== query.get("state")) throw new Error("This sign-in was not started in this tab. Please try again.");
  // Otherwise one provider could be handed the code of another (RFC 9207).
  if (issuer && query.get("iss") && query.get("iss") !== issuer) throw new Error(`The response did not come from ${name}.`);
  if (query.get("error")) throw new Error(`${name} refused the sign-in: ${query.get("error_description") || query.get("error")}`);
  await beginSession(...(await redeem(name, { code: query.get("code") ?? "", code_verifier, redirect_uri: REDIRECT_URI })));
}

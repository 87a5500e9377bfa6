// Uploads that continue after a failover, a lost connection or a reload of the page.
import { CallError, call, pause, stream } from "./api.js";

const CHUNK_BYTES = 1 << 20;
const CALL_BYTES = 16 << 20;
const FAILURES_MAX = 120;

/** After these, the upload's offset tells how to go on. */
const PASSING = ["unavailable", "deadline_exceeded", "aborted", "canceled"];

/** @type {(value: number) => number[]} */
const varint = (value) => (value < 128 ? [value] : [128 + (value % 128), ...varint(Math.floor(value / 128))]);

/** A field of Protobuf with a length; JSON would need base64. @type {(tag: number, ...parts: BlobPart[]) => Blob} */
function field(tag, ...parts) {
  const content = new Blob(parts);
  return new Blob([new Uint8Array([(tag << 3) | 2, ...varint(content.size)]), content]);
}

/** @type {(id: string, file: File, offset: number, signal: AbortSignal) => Promise<void>} */
async function write(id, file, offset, signal) {
  const messages = [field(1, field(1, id), new Uint8Array([2 << 3, ...varint(offset)]))];
  for (let at = offset; at < Math.min(file.size, offset + CALL_BYTES); at += CHUNK_BYTES)
    messages.push(field(2, file.slice(at, at + CHUNK_BYTES)));
  const answer = stream("transfer/WriteUpload", "proto", messages, signal);
  while (!(await answer.next()).done);
}

/**
 * @param {File} file
 * @param {object} metadata
 * @param {(bytes: number, trouble?: string) => void} tell
 * @param {AbortSignal} signal
 */
export async function upload(file, metadata, tell, signal) {
  const key = JSON.stringify([file.name, file.size, file.lastModified, metadata]);
  let [offset, failures, losses] = [0, 0, 0];
  for (;;) {
    signal.throwIfAborted();
    try {
      const uploadId =
        sessionStorage.getItem(key) ??
        (await call("transfer/OpenUpload", { metadata: { ...metadata, sizeBytes: file.size } })).upload.id;
      sessionStorage.setItem(key, uploadId);
      offset = Number((await call("transfer/GetUpload", { uploadId })).upload.offset ?? 0);
      tell(offset);
      if (offset === file.size) {
        const { asset } = await call("transfer/CompleteUpload", { uploadId });
        sessionStorage.removeItem(key);
        return asset;
      }
      await write(uploadId, file, offset, signal);
      failures = 0;
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (error.code === "not_found") sessionStorage.removeItem(key);
      if (error.code === "data_loss" && ++losses > 1) {
        // A part is damaged, so only a new upload helps. If this call fails, the old one expires.
        await call("transfer/AbortUpload", { uploadId: sessionStorage.getItem(key) }).catch(() => {});
        sessionStorage.removeItem(key);
        throw error;
      }
      // A write whose answer was lost may still move the offset, so any error gets a second try.
      if (++failures > (PASSING.includes(error.code) ? FAILURES_MAX : 2)) throw error;
      tell(offset, error.message);
      await pause(1000);
    }
  }
}

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Gpus, gpuVariables } from '../../agent/fingerprint/gpus.ts';
import { temporaryDirectory } from './rig.ts';

function write(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode });
}

/** A driver that answers with `lines`. */
function installDriver(lines: string): void {
  const directory = temporaryDirectory();
  write(join(directory, 'nvidia-smi'), `#!/bin/sh\ncat <<'END'\n${lines}\nEND\n`, 0o755);
  const { PATH } = process.env;
  process.env['PATH'] = `${directory}:${PATH}`;
  onTestFinished(() => void (process.env['PATH'] = PATH));
}

test('processors from NVIDIA are found by their driver, others by the kernel', async () => {
  installDriver('GPU-1a, NVIDIA A100, 40960, 25, 2048, 41\nGPU-2b, NVIDIA T4, 15360, [N/A], 0, [N/A]');
  const root = temporaryDirectory();
  const addDevice = (name: string, bus: string, files: Readonly<Record<string, string>>): void => {
    const device = join(root, 'sys/devices', bus);
    for (const [file, text] of Object.entries(files)) write(join(device, file), `${text}\n`);
    mkdirSync(join(root, 'sys/class/drm', name), { recursive: true });
    symlinkSync(device, join(root, 'sys/class/drm', name, 'device'));
  };
  const busy = { gpu_busy_percent: '50', mem_info_vram_total: '1000', mem_info_vram_used: '10' };
  addDevice('renderD129', '0000:03:00.0', {
    vendor: '0x1002',
    device: '0x744c',
    'hwmon/hwmon3/temp1_input': '61500',
    ...busy,
  });
  addDevice('renderD128', '0000:0a:00.0', { vendor: '0x1002', device: '0x0001' });
  addDevice('renderD130', '0000:0b:00.0', { vendor: '0x10de', device: '0x0001' }); // Its driver has told of it.
  addDevice('card7', '0000:0c:00.0', { vendor: '0x1a03', device: '0x2000' }); // It only drives a screen.
  write(join(root, 'usr/share/misc/pci.ids'), '\n1002  AMD\n\t0001  Old\n\t744c  Navi 31\n1003  Other\n');
  const gpus = new Gpus(root);
  await gpus.look();
  const MiB = 2 ** 20;
  expect(gpus.all).toEqual([
    {
      gpu: { id: 'GPU-1a', vendor: 'nvidia', model: 'NVIDIA A100', memory: 40_960 * MiB },
      usage: { id: 'GPU-1a', load: 0.25, memory: 2_048 * MiB, celsius: 41 },
    },
    {
      gpu: { id: 'GPU-2b', vendor: 'nvidia', model: 'NVIDIA T4', memory: 15_360 * MiB },
      usage: { id: 'GPU-2b', memory: 0 },
    },
    {
      gpu: { id: '/dev/dri/renderD129', vendor: 'amd', model: 'Navi 31', memory: 1_000 },
      usage: { id: '/dev/dri/renderD129', load: 0.5, memory: 10, celsius: 61.5 },
    },
    {
      gpu: { id: '/dev/dri/renderD128', vendor: 'amd', model: 'Old', memory: 0 },
      usage: { id: '/dev/dri/renderD128' },
    },
  ]);
  expect(gpuVariables(['GPU-2b', '/dev/dri/renderD128'], gpus.all)).toEqual({
    ORION_GPUS: 'GPU-2b,/dev/dri/renderD128',
    CUDA_VISIBLE_DEVICES: 'GPU-2b',
    NVIDIA_VISIBLE_DEVICES: 'GPU-2b',
    ROCR_VISIBLE_DEVICES: '1',
  });
});

test('the GPU of a Jetson is found without nvidia-smi', async () => {
  installDriver('[N/A], Orin (nvgpu), [N/A], [N/A], [N/A], [N/A]');
  const root = temporaryDirectory();
  write(join(root, 'proc/device-tree/compatible'), 'nvidia,p3767-0005\0nvidia,tegra234\0');
  write(join(root, 'proc/device-tree/model'), 'NVIDIA Jetson Orin Nano\0');
  write(join(root, 'sys/devices/platform/gpu.0/load'), '250\n');
  const gpus = new Gpus(root);
  await gpus.look();
  const gpu = { id: 'jetson', vendor: 'nvidia', model: 'NVIDIA Jetson Orin Nano', memory: 0 };
  expect(gpus.all).toEqual([{ gpu, usage: { id: 'jetson', load: 0.25 } }]);
  expect(gpuVariables(['jetson'], gpus.all)).toEqual({ ORION_GPUS: 'jetson', NVIDIA_VISIBLE_DEVICES: 'all' });
});
